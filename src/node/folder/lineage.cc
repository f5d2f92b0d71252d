#include "node/folder/lineage.h"

#include <sstream>

namespace kvorum::server {

std::string Lineage::text() const {
  return fmt::format("{} {} {}", begins_at, last_id, last_time);
}

std::optional<Lineage> Lineage::parse(std::string_view text) {
  std::istringstream words{std::string(text)};
  uint64_t index = 0;
  std::string id;
  UnixMillis time = 0;
  if (!(words >> index >> id >> time)) return std::nullopt;
  const std::optional<EventId> last_id = EventId::parse(id);
  if (!last_id) return std::nullopt;
  return Lineage{raft::Index(index), *last_id, time};
}

}  // namespace kvorum::server
