//   row = microseconds:varint
#include "script/script_time.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "state/collection/stored.h"

namespace kvorum::script {
namespace {

std::string script_time_row() {
  return std::string(command::kAfterBodies).append("t");
}

uint64_t last_script_time_us(command::Keyspace& keys) {
  const std::optional<std::string_view> stored = keys.view().element(script_time_row());
  return stored ? ByteReader(*stored).varint() : 0;
}

}  // namespace

uint64_t script_time_us(command::Keyspace& keys) {
  return std::max(keys.now() * 1000, last_script_time_us(keys));
}

void advance_script_time(command::Keyspace& keys) {
  if (!keys.feature_level().has_script_microseconds()) return;
  std::string stored;
  ByteWriter(stored).varint(std::max(keys.now() * 1000, last_script_time_us(keys) + 1));
  keys.put_element(script_time_row(), stored);
}

}  // namespace kvorum::script
