#include "node/folder/lineage.h"

#include <sstream>

namespace kvorum::server {

std::string Lineage::text() const {
  std::string text = fmt::format("{} {} {} {}", begins_at, last_id, last_time, founder);
  for (const raft::NodeId id : kept) text += fmt::format(" +{}", id);
  for (const raft::NodeId id : given_up) text += fmt::format(" -{}", id);
  return text;
}

std::optional<Lineage> Lineage::parse(std::string_view text) {
  std::istringstream words{std::string(text)};
  uint64_t index = 0;
  std::string event;
  UnixMillis time = 0;
  uint64_t id = 0;
  words >> index >> event >> time >> id;
  const std::optional<EventId> last_id = EventId::parse(event);
  if (!words || !last_id) return std::nullopt;
  Lineage lineage{raft::Index(index), *last_id, time, raft::NodeId(id), {}, {}};
  for (char sign = 0; words >> sign >> id;) {
    (sign == '+' ? lineage.kept : lineage.given_up).emplace_back(id);
  }
  return lineage;
}

}  // namespace kvorum::server
