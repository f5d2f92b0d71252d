#include "cli/import/redis/position.h"

#include <sstream>

namespace kvorum::import::redis {

Result<Position> Position::parse(const std::string& text) {
  Position position;
  if (text.empty()) return position;
  std::istringstream words(text);
  char letter = 0;
  words >> letter >> position.replication_id >> position.offset >> position.db >>
      position.fields_expire >> position.needs_repair;
  Lineage& lineage = position.lineage;
  if (!words.eof()) words >> lineage.master >> lineage.id >> lineage.of_replica;
  if (!words) return fail("the stored position is invalid; empty the target with FLUSHALL");
  position.phase = static_cast<Phase>(letter);
  return position;
}

std::string Position::text() const {
  std::string words = fmt::format("{} {} {} {} {:d} {:d}", static_cast<char>(phase), replication_id,
                                  offset, db, fields_expire, needs_repair);
  if (lineage == Lineage()) return words;
  return fmt::format("{} {} {} {:d}", words, lineage.master, lineage.id, lineage.of_replica);
}

}  // namespace kvorum::import::redis
