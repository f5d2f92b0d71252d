// Base64 as in RFC 4648, by OpenSSL.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kvorum::net {

// With padding.
std::string encode_base64(std::string_view bytes);
// Ignores the padding, which may be missing. Fails for any other byte that is no digit.
std::optional<std::string> decode_base64(std::string_view text);

}  // namespace kvorum::net
