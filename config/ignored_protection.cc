// The values of options without an effect that ask for a protection which kvorum would not give.
// They stop a start, and CONFIG SET refuses them.

#include <fmt/format.h>

#include "config/option_rows.h"
#include "config/redis_persistence.h"

namespace kvorum::config {

namespace {

struct IgnoredProtection {
  const char* name;
  int64_t harmless_max;  // 0 is `no`
  const char* advice;
};

constexpr IgnoredProtection kIgnoredProtections[] = {
    {"aof-timestamp-enabled", 0,
     "kvorum keeps no append-only file that could be cut at a point in time. Remove the option, "
     "and run 'kvorum archive'"},
    {"import-mode", 0,
     "keys would still expire and be evicted. Remove the option, and copy the data with 'kvorum "
     "import'"},
    {"stream-idmp-duration", 100,
     "streams would forget their ids sooner, and accept duplicates. Remove the option, and run "
     "XCFGSET for each stream"},
    {"stream-idmp-maxsize", 100,
     "streams would remember fewer ids, and accept duplicates. Remove the option, and run XCFGSET "
     "for each stream"},
};

int64_t tuned(const Config& config, const char* name) {
  const auto found = config.tuning.find(name);
  return found == config.tuning.end() ? 0 : found->second;
}

}  // namespace

void check_ignored_protection(const Config& config, std::vector<std::string>& errors) {
  for (const IgnoredProtection& each : kIgnoredProtections) {
    if (tuned(config, each.name) <= each.harmless_max) continue;
    errors.push_back(fmt::format("{} is refused: {}", each.name, each.advice));
  }
  // Turning tls.peers on instead would cut an upgraded member off from the others.
  const bool has_peer_port = !config.redis.replaced || wants_members(config);
  if (config.redis.tls_replication && !config.tls.peers && has_peer_port) {
    errors.emplace_back(
        "tls-replication is refused: it would not encrypt the traffic between members. Set "
        "tls.peers and tls.peer_ca_file on all members, and restart them together");
  }
  const bool saves_nothing =
      !config.redis.dir.empty() && !config.redis.appendonly && save_points_of(config).empty();
  if (tuned(config, "rdb-del-sync-files") != 0 && saves_nothing) {
    errors.emplace_back(
        "rdb-del-sync-files is refused: it asks that no data stay on disk, but kvorum stores every "
        "write. Put the data folder on an encrypted disk or a tmpfs, and remove the option");
  }
  const bool has_https = (config.http.port != 0 && config.http.tls) || config.consul.tls;
  if (config.http.auth_clients != ClientCertificates::kOff && config.consul.port != 0 &&
      !has_https) {
    errors.emplace_back("http.auth_clients has no effect without TLS: set consul.tls");
  }
}

}  // namespace kvorum::config
