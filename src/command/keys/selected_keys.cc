#include "command/keys/selected_keys.h"

#include <string>
#include <utility>

#include "command/parse.h"

namespace kvorum::command {

std::optional<KeySelection> parse_selection(std::string_view text, resp::ReplyWriter& reply) {
  Result<KeySelection> selection = KeySelection::parse(text);
  if (selection) return std::move(*selection);
  return refuse_call("ERR " + selection.error().message, reply);
}

void for_each_within(Keyspace& keys, const KeyBounds& bounds, std::optional<std::string_view> after,
                     const storage::View::Visit& visit) {
  const std::string start =
      after && *after >= bounds.from ? std::string(*after) + '\0' : bounds.from;
  if (bounds.ends_before(start)) return;
  keys.keys().for_each_from(keys.database(), start,
                            [&](std::string_view key, const storage::Record& record) {
                              return !bounds.ends_before(key) && visit(key, record);
                            });
}

}  // namespace kvorum::command
