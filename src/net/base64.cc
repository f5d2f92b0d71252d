#include "net/base64.h"

#include <openssl/evp.h>

#include <cstdint>

namespace kvorum::net {

namespace {

// OpenSSL counts in int, so it gets pieces of whole groups.
constexpr size_t kGroupsAtOnce = 1024;

const uint8_t* unsigned_data(std::string_view text) {
  return reinterpret_cast<const uint8_t*>(text.data());
}

}  // namespace

std::string encode_base64(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0');  // OpenSSL appends a zero
  auto* out = reinterpret_cast<uint8_t*>(text.data());
  while (!bytes.empty()) {
    const std::string_view piece = bytes.substr(0, kGroupsAtOnce * 3);
    out += EVP_EncodeBlock(out, unsigned_data(piece), static_cast<int>(piece.size()));
    bytes.remove_prefix(piece.size());
  }
  text.pop_back();
  return text;
}

std::optional<std::string> decode_base64(std::string_view text) {
  text = text.substr(0, text.find_last_not_of('=') + 1);
  if (text.find('=') != std::string_view::npos) return std::nullopt;  // a digit for OpenSSL
  const size_t size = text.size() * 3 / 4;
  std::string bytes((text.size() + 3) / 4 * 3, '\0');
  auto* out = reinterpret_cast<uint8_t*>(bytes.data());
  std::string padded;
  while (!text.empty()) {
    std::string_view piece = text.substr(0, kGroupsAtOnce * 4);
    text.remove_prefix(piece.size());
    if (piece.size() % 4 != 0) piece = padded.assign(piece).append(4 - piece.size() % 4, 'A');
    const int decoded = EVP_DecodeBlock(out, unsigned_data(piece), static_cast<int>(piece.size()));
    // The result is shorter if OpenSSL has skipped blanks.
    if (decoded != static_cast<int>(piece.size() / 4 * 3)) return std::nullopt;
    out += decoded;
  }
  bytes.resize(size);
  return bytes;
}

}  // namespace kvorum::net
