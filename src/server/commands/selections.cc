#include "server/commands/selections.h"

#include <string>

#include "base/key_selection.h"

namespace kvorum::server {

bool check_selection(ClientContext& client, std::string_view selection) {
  if (!is_range(selection)) return true;
  const Result<KeyBounds> bounds = parse_range(selection);
  if (!bounds) client.reply().error("ERR " + bounds.error().message);
  return bounds.has_value();
}

}  // namespace kvorum::server
