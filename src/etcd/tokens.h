// The tokens of etcd's logins. A token is a user's name and its password, which is encrypted with a
// key that follows from the password's hash. So every member can check it without a shared secret,
// and it lasts as long as the password. The token alone does not show the password, and the hash
// alone makes no token. Any thread.
//
//   token = hex(user) "." hex(encrypted(length:u16be password zeros))
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::etcd {

// A token must fit into the headers of a call.
inline constexpr size_t kCredentialBytesMax = 4096;

// The user and the password together have at most kCredentialBytesMax.
std::string make_token(std::string_view user, std::string_view password);
// Nothing if it is no token.
std::optional<std::string> user_of_token(std::string_view token);
// Whether it has the password with this hash, which is SHA-256 in hexadecimal digits.
bool token_has_password(std::string_view token, std::string_view password_hash);

}  // namespace kvorum::etcd
