#include "resp/upcoming_keys.h"

namespace kvorum::resp {
namespace {

constexpr size_t kCountBytes = 4;  // "*<digit>\r\n"
constexpr size_t kDigitsMax = 4;

// Takes "$<length>\r\n<bytes>\r\n" off the front of `input`. False if it is not there in whole.
bool take_bulk(std::string_view& input, std::string_view& bytes) {
  if (input.empty() || input[0] != '$') return false;
  size_t size = 0;
  size_t at = 1;
  for (; at < input.size() && at <= kDigitsMax && input[at] >= '0' && input[at] <= '9'; ++at) {
    size = size * 10 + static_cast<size_t>(input[at] - '0');
  }
  const size_t begin = at + 2;
  if (at == 1 || input.size() < begin + size + 2 || input[at] != '\r') return false;
  bytes = input.substr(begin, size);
  input.remove_prefix(begin + size + 2);
  return true;
}

}  // namespace

size_t upcoming_keys(std::string_view input, size_t position, std::span<std::string_view> keys) {
  size_t found = 0;
  while (found < keys.size() && input.size() > kCountBytes && input[0] == '*' && input[2] == '\r') {
    const auto words = static_cast<size_t>(input[1] - '0');
    if (words <= position || words > 9) break;
    input.remove_prefix(kCountBytes);
    std::string_view other;
    for (size_t i = 0; i < words; ++i) {
      if (!take_bulk(input, i == position ? keys[found] : other)) return found;
    }
    ++found;
  }
  return found;
}

}  // namespace kvorum::resp
