#include "etcd/tokens.h"

#include <fmt/ranges.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/sha.h>

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

#include "base/check.h"

namespace kvorum::etcd {

namespace {

using TokenBytes = std::vector<uint8_t>;

constexpr size_t kLengthBytes = 2;
// A token shows the length of its password only roughly.
constexpr size_t kPaddedBytes = 64;

std::span<const uint8_t> octets_of(std::string_view text) {
  return {reinterpret_cast<const uint8_t*>(text.data()), text.size()};
}

std::string hex_digits(std::span<const uint8_t> bytes) {
  return fmt::format("{:02x}", fmt::join(bytes, ""));
}

// Empty if they are malformed.
TokenBytes bytes_in(std::string_view hex) {
  TokenBytes bytes(hex.size() / 2);
  size_t size = 0;
  const bool is_read =
      OPENSSL_hexstr2buf_ex(bytes.data(), bytes.size(), &size, std::string(hex).c_str(), 0) == 1;
  ERR_clear_error();
  bytes.resize(is_read ? size : 0);
  return bytes;
}

// A key only ever encrypts its own password, so it needs no nonce.
void apply_key_stream(TokenBytes& bytes, std::string_view user, std::string_view password_hash) {
  TokenBytes stream(bytes.size());
  CHECK(PKCS5_PBKDF2_HMAC(password_hash.data(), static_cast<int>(password_hash.size()),
                          octets_of(user).data(), static_cast<int>(user.size()), 1, EVP_sha256(),
                          static_cast<int>(stream.size()), stream.data()) == 1);
  for (size_t i = 0; i < bytes.size(); ++i) bytes[i] ^= stream[i];
}

}  // namespace

std::string make_token(std::string_view user, std::string_view password) {
  uint8_t hash[SHA256_DIGEST_LENGTH];
  SHA256(octets_of(password).data(), password.size(), hash);
  TokenBytes sealed(((kLengthBytes + password.size()) / kPaddedBytes + 1) * kPaddedBytes);
  sealed[0] = static_cast<uint8_t>(password.size() >> 8);
  sealed[1] = static_cast<uint8_t>(password.size());
  std::ranges::copy(octets_of(password), sealed.begin() + kLengthBytes);
  apply_key_stream(sealed, user, hex_digits(hash));
  return hex_digits(octets_of(user)) + "." + hex_digits(sealed);
}

std::optional<std::string> user_of_token(std::string_view token) {
  const size_t dot = token.find('.');
  if (dot == std::string_view::npos) return std::nullopt;
  const TokenBytes user = bytes_in(token.substr(0, dot));
  return user.empty() ? std::nullopt : std::optional(std::string(user.begin(), user.end()));
}

bool token_has_password(std::string_view token, std::string_view password_hash) {
  const std::optional<std::string> user = user_of_token(token);
  TokenBytes bytes = bytes_in(token.substr(token.find('.') + 1));
  if (!user || bytes.size() < kPaddedBytes) return false;
  apply_key_stream(bytes, *user, password_hash);
  // A wrong length only makes a wrong password, so that it takes the same steps.
  const size_t length = static_cast<size_t>(bytes[0] << 8 | bytes[1]) % (bytes.size() - 1);
  const std::string right =
      make_token(*user, {reinterpret_cast<const char*>(bytes.data()) + kLengthBytes, length});
  return right.size() == token.size() &&
         CRYPTO_memcmp(right.data(), token.data(), token.size()) == 0;
}

}  // namespace kvorum::etcd
