#include "server/commands/selections.h"

#include <string>

#include "base/feature_level.h"
#include "base/key_selection.h"
#include "replica/members/feature_levels.h"
#include "server/node_services.h"

namespace kvorum::server {

bool check_selection(ClientContext& client, std::string_view selection) {
  if (!is_range(selection)) return true;
  // An older member would take it for a glob, so a watch that resumed there would miss its changes.
  static constexpr command::CommandSpec kRange{
      .name = "[from,to)", .handler = command::Container{}, .level = kKeyRanges};
  const Result<KeyBounds> bounds = parse_range(selection);
  const std::string error = bounds ? replica::too_early(kRange, {}, client.node().state)
                                   : "ERR " + bounds.error().message;
  if (!error.empty()) client.reply().error(error);
  return error.empty();
}

}  // namespace kvorum::server
