// The SHA-1 digest by which clients name a script.
#pragma once

#include <array>
#include <string_view>

namespace kvorum::script {

struct Digest {
  static constexpr size_t kDigits = 40;
  std::array<char, kDigits> digits{};  // hexadecimal, in lower case

  std::string_view text() const { return {digits.data(), digits.size()}; }
};

Digest digest_of(std::string_view bytes);

}  // namespace kvorum::script
