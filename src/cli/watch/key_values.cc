#include "cli/watch/key_values.h"

namespace kvorum::cli {

Result<KeyValues> KeyValues::parse(const resp::Value& reply) {
  const auto malformed = [] { return fail("the node sent a malformed list of keys"); };
  if (reply.elements.size() != 2) return malformed();
  KeyValues values;
  values.id = reply.elements[0].text;
  for (const resp::Value& entry : reply.elements[1].elements) {
    if (entry.elements.size() < 5) return malformed();
    KeyValue& value = values.keys[entry.elements[0].text];
    value.type = entry.elements[1].text;
    value.text = entry.elements[4].text;
    for (const resp::Value& element : entry.elements[4].elements) {
      if (element.elements.size() >= 2) {
        value.fields[element.elements[0].text] = element.elements[1].text;
      } else {
        value.members.insert(element.text);
      }
    }
  }
  return values;
}

}  // namespace kvorum::cli
