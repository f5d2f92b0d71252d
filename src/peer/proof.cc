#include "peer/proof.h"

#include <fmt/ranges.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <sys/random.h>

#include "base/check.h"
#include "peer/codec.h"

namespace kvorum::peer {

namespace {

constexpr size_t kNonceBytes = 32;

std::string to_hex(std::string_view bytes) {
  const auto* first = reinterpret_cast<const unsigned char*>(bytes.data());
  return fmt::format("{:02x}", fmt::join(first, first + bytes.size(), ""));
}

std::string hmac(std::string_view key, const std::vector<std::string>& words) {
  // The encoding includes the lengths of the words, so no two lists have the same one.
  const std::string text = encode_command(words);
  std::string result(EVP_MAX_MD_SIZE, '\0');
  unsigned size = 0;
  const unsigned char* done = HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
                                   reinterpret_cast<const unsigned char*>(text.data()), text.size(),
                                   reinterpret_cast<unsigned char*>(result.data()), &size);
  CHECK(done != nullptr, "libcrypto can't compute an HMAC");
  result.resize(size);
  return result;
}

}  // namespace

std::string random_nonce() {
  std::string bytes(kNonceBytes, '\0');
  CHECK(getrandom(bytes.data(), bytes.size(), 0) == static_cast<ssize_t>(bytes.size()),
        "getrandom failed");
  return to_hex(bytes);
}

Proof::Proof(std::string_view secret, const std::vector<std::string>& said)
    : key_(hmac(secret, said)) {}

std::string Proof::of(const std::vector<std::string>& words) const {
  return to_hex(hmac(key_, words));
}

bool Proof::holds(std::string_view proof, const std::vector<std::string>& words) const {
  const std::string right = of(words);
  return proof.size() == right.size() &&
         CRYPTO_memcmp(proof.data(), right.data(), right.size()) == 0;
}

}  // namespace kvorum::peer
