#include "script/digest.h"

#include <openssl/evp.h>

#include "base/check.h"

namespace kvorum::script {

Digest digest_of(std::string_view bytes) {
  // Looking the algorithm up takes longer than using it.
  static const EVP_MD* const kSha1 = EVP_MD_fetch(nullptr, "SHA1", nullptr);
  unsigned char raw[Digest::kDigits / 2];
  CHECK(EVP_Digest(bytes.data(), bytes.size(), raw, nullptr, kSha1, nullptr) == 1);
  Digest digest;
  for (size_t i = 0; i < Digest::kDigits; ++i) {
    digest.digits[i] = "0123456789abcdef"[i % 2 == 0 ? raw[i / 2] >> 4 : raw[i / 2] & 15];
  }
  return digest;
}

}  // namespace kvorum::script
