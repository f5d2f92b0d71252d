#include "state/database.h"

#include "base/bytes.h"
#include "base/glob.h"

namespace kvorum::command {
namespace {

constexpr size_t kNumberBytes = 4;

}  // namespace

Joined joined_qualified(uint32_t database, std::string_view key) {
  if (database == 0 && !is_qualified(key)) return Joined(key);
  return Joined(kDatabaseMarker, NumberBytes::u32_be(database), key);
}

std::string qualify(uint32_t database, std::string_view key) {
  return std::string(joined_qualified(database, key));
}

QualifiedKey split_key(std::string_view qualified) {
  constexpr size_t kFront = kDatabaseMarker.size() + kNumberBytes;
  if (!is_qualified(qualified) || qualified.size() < kFront) return {0, qualified};
  return {get_u32_be(qualified.data() + kDatabaseMarker.size()), qualified.substr(kFront)};
}

std::string qualified_glob(std::string_view qualified) {
  const std::string_view pattern = shown_key(qualified);
  qualified.remove_suffix(pattern.size());
  return literal_pattern(qualified).append(pattern);
}

bool is_well_formed(std::string_view qualified) {
  if (!is_qualified(qualified)) return true;
  const auto [database, key] = split_key(qualified);
  if (key.size() == qualified.size()) return false;
  return database == 0 ? is_qualified(key) : database < kDatabasesMax;
}

}  // namespace kvorum::command
