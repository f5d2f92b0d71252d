#include "embedded/outcome.h"

#include <utility>

namespace kvorum::embedded {

Outcome failure(int code, std::string message) {
  return {code, {.type = resp::Value::Type::kError, .text = std::move(message)}};
}

Outcome outcome_of(resp::Value reply) {
  if (!reply.is_error()) return {KVORUM_OK, std::move(reply)};
  static constexpr std::pair<std::string_view, int> kCodes[] = {
      {"UNCERTAIN ", KVORUM_UNCERTAIN},     {"COMPACTED ", KVORUM_COMPACTED},
      {"CLUSTERDOWN ", KVORUM_UNAVAILABLE}, {"TRYAGAIN ", KVORUM_UNAVAILABLE},
      {"STALE ", KVORUM_UNAVAILABLE},       {"LOADING ", KVORUM_UNAVAILABLE},
      {"NOSPACE ", KVORUM_UNAVAILABLE},
  };
  for (const auto& [word, code] : kCodes) {
    if (reply.text.starts_with(word)) return {code, std::move(reply)};
  }
  return {KVORUM_REFUSED, std::move(reply)};
}

resp::Value text_value(std::string_view text) {
  return {.type = resp::Value::Type::kBulk, .text = std::string(text)};
}

resp::Value integer_value(uint64_t number) {
  return {.type = resp::Value::Type::kInteger, .integer = static_cast<int64_t>(number)};
}

}  // namespace kvorum::embedded
