#include "server/client/select.h"

#include <fmt/format.h>

#include "base/feature_level.h"
#include "command/parse.h"
#include "replica/members/feature_levels.h"

namespace kvorum::server {

std::string select_refusal(const Config& config, const replica::NodeState& state, int64_t number) {
  if (number < 0 || number >= static_cast<int64_t>(config.server.databases)) {
    return std::string(command::errors::kNoDatabase);
  }
  const bool known = replica::knows_level(state);
  if (number == 0 || state.feature_level.load().has_databases()) return {};
  if (!known) return std::string(replica::kStillJoining);
  return fmt::format(
      "ERR databases other than 0 need feature level {}: upgrade every member of the cluster first",
      kDataTypes);
}

}  // namespace kvorum::server
