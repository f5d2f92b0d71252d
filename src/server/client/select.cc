#include "server/client/select.h"

#include <fmt/format.h>

#include "base/feature_level.h"
#include "command/parse.h"
#include "replica/members/feature_levels.h"
#include "state/database.h"

namespace kvorum::server {

std::string select_refusal(const Config& config, const replica::NodeState& state, int64_t number) {
  if (number < 0 || number >= static_cast<int64_t>(config.server.databases)) {
    return std::string(command::errors::kNoDatabase);
  }
  const bool known = replica::knows_level(state);
  const bool high = number >= int64_t{command::kLowDatabases};
  const FeatureLevel needed = high ? kManyDatabases : kDataTypes;
  if (number == 0 || state.feature_level.load().allows(needed)) return {};
  if (!known) return std::string(replica::kStillJoining);
  return fmt::format(
      "ERR databases {} need feature level {}: upgrade every member of the cluster first",
      high ? "above 15" : "other than 0", needed);
}

}  // namespace kvorum::server
