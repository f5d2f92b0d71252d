#include "state/collection/sort_key.h"

#include <bit>
#include <cstdint>

#include "base/bytes.h"
#include "base/check.h"

namespace kvorum::command {
namespace {

constexpr uint64_t kSign = uint64_t{1} << 63;

// Positive numbers sort like their bits, and negative ones in reverse.
uint64_t order_of(double score) {
  const auto bits = std::bit_cast<uint64_t>(score == 0 ? 0.0 : score);
  return (bits & kSign) != 0 ? ~bits : bits | kSign;
}

}  // namespace

NumberBytes score_bytes(double score) {
  return NumberBytes::u64_be(order_of(score));
}

std::string sort_key(double score, std::string_view member) {
  return std::string(Joined(score_bytes(score), member));
}

double score_of(std::string_view sort_key) {
  CHECK(sort_key.size() >= kScoreBytes, "an element without its score");
  const uint64_t order = get_u64_be(sort_key.data());
  return std::bit_cast<double>((order & kSign) != 0 ? order ^ kSign : ~order);
}

std::string sort_key_after(double score) {
  return std::string(NumberBytes::u64_be(order_of(score) + 1));
}

}  // namespace kvorum::command
