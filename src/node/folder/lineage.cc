#include "node/folder/lineage.h"

#include <sstream>
#include <utility>

namespace kvorum::server {

std::string Lineage::text() const {
  return fmt::format("{} {} {} {}", begins_at, last_id, last_time, fmt::join(members, " "));
}

std::optional<Lineage> Lineage::parse(std::string_view text) {
  std::istringstream words{std::string(text)};
  uint64_t index = 0;
  std::string id;
  UnixMillis time = 0;
  if (!(words >> index >> id >> time)) return std::nullopt;
  const std::optional<EventId> last_id = EventId::parse(id);
  std::vector<raft::NodeId> members;
  for (uint64_t member = 0; words >> member;) members.emplace_back(member);
  if (!last_id || members.empty()) return std::nullopt;
  return Lineage{raft::Index(index), *last_id, time, std::move(members)};
}

}  // namespace kvorum::server
