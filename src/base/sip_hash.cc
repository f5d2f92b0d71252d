#include "base/sip_hash.h"

#include <bit>

#include "base/bytes.h"

namespace kvorum {
namespace {

class SipHash {
 public:
  explicit SipHash(const SipKey& key)
      : a_(key[0] ^ 0x736f6d6570736575),
        b_(key[1] ^ 0x646f72616e646f6d),
        c_(key[0] ^ 0x6c7967656e657261),
        d_(key[1] ^ 0x7465646279746573) {}

  void add(uint64_t word) {
    d_ ^= word;
    round();
    a_ ^= word;
  }
  uint64_t end() {
    c_ ^= 0xff;
    for (int i = 0; i < 3; ++i) round();
    return a_ ^ b_ ^ c_ ^ d_;
  }

 private:
  void round() {
    a_ += b_;
    b_ = std::rotl(b_, 13) ^ a_;
    a_ = std::rotl(a_, 32);
    c_ += d_;
    d_ = std::rotl(d_, 16) ^ c_;
    a_ += d_;
    d_ = std::rotl(d_, 21) ^ a_;
    c_ += b_;
    b_ = std::rotl(b_, 17) ^ c_;
    c_ = std::rotl(c_, 32);
  }

  uint64_t a_, b_, c_, d_;
};

}  // namespace

uint64_t sip_hash(const SipKey& key, std::string_view text) {
  SipHash hash(key);
  const uint64_t size = text.size();
  for (; text.size() >= 8; text.remove_prefix(8)) hash.add(get_u64_le(text.data()));
  uint64_t last = size << 56;
  if (size >= 8 && !text.empty()) {
    last |= get_u64_le(text.data() + text.size() - 8) >> (64 - 8 * text.size());
  } else {
    for (size_t i = 0; i < text.size(); ++i) {
      last |= uint64_t{static_cast<uint8_t>(text[i])} << (8 * i);
    }
  }
  hash.add(last);
  return hash.end();
}

}  // namespace kvorum
