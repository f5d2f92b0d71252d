// INFO: a report of `name:value` lines in sections with `# Section` headings. Client libraries and
// monitoring tools know the field names from Redis. The sections `raft` and `watch` are kvorum's
// own. Every value is true: fields without a counterpart in kvorum are left out, or have a value
// that says so.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/loop_stats.h"
#include "server/node_services.h"
#include "server/reads/local_reader.h"
#include "state/cache/caches.h"
#include "state/databases.h"

namespace kvorum::server {

// By database, for those with keys.
using KeyCounts = std::vector<std::pair<uint32_t, command::Databases::Counts>>;
KeyCounts count_keys(LocalReader& reader);

struct InfoRequest {
  // Lower case: section names, "default", "all", "everything". Empty is "default".
  std::vector<std::string> sections;
  KeyCounts databases;
  std::shared_ptr<const Topology> topology;  // only if shows_role()
  command::Caches caches;
  uint32_t database = 0;  // that the client has selected
};

bool shows_role(const InfoRequest& request);
std::string info_text(const InfoRequest& request, NodeServices& node, const LoopStats& stats);

}  // namespace kvorum::server
