#include "cli/watch/key_values.h"

namespace kvorum::cli {

KeyValues KeyValues::of(const client::Page& page) {
  KeyValues values{page.id, {}};
  for (const client::Entry& entry : page.entries) {
    KeyValue& value = values.keys[entry.key];
    value.type = entry.type;
    value.text = entry.value.text;
    for (const resp::Value& element : entry.value.elements) {
      if (entry.type == "hash") {
        const client::Field field(element);
        value.fields[field.name] = field.value;
      } else {
        value.members.insert(element.text);
      }
    }
  }
  return values;
}

}  // namespace kvorum::cli
