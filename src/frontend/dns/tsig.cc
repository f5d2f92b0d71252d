#include "frontend/dns/tsig.h"

#include <array>
#include <utility>

#include "frontend/dns/knot.h"

namespace kvorum::dns {

namespace {

// Two names, the longest digest, and the numbers.
constexpr size_t kSignatureBytesMax = 640;
constexpr size_t kDigestBytesMax = 64;

uint8_t* writable_octets(std::string& bytes) {
  return reinterpret_cast<uint8_t*>(bytes.data());
}

}  // namespace

struct TsigKey::Native {
  knot_tsig_key_t key{};
};

TsigKey::TsigKey() : native_(std::make_unique<Native>()) {}

TsigKey::~TsigKey() {
  knot_tsig_key_deinit(&native_->key);
}

Result<std::shared_ptr<const TsigKey>> TsigKey::parse(std::string_view option,
                                                      const std::string& text) {
  const size_t last = text.rfind(':');
  const size_t first = text.find(':');
  const std::string algorithm = first == last ? "hmac-sha256" : text.substr(0, first);
  const size_t name_at = first == last ? 0 : first + 1;
  auto key = std::make_shared<TsigKey>();
  if (last == std::string::npos || last == name_at || last + 1 == text.size() ||
      knot_tsig_key_init(&key->native_->key, algorithm.c_str(),
                         text.substr(name_at, last - name_at).c_str(),
                         text.substr(last + 1).c_str()) != KNOT_EOK) {
    return fail("{} must be written as hmac-sha256:<name>:<secret in base64>", option);
  }
  return key;
}

bool TsigKey::equals(const TsigKey& other) const {
  const knot_tsig_key_t& a = native_->key;
  const knot_tsig_key_t& b = other.native_->key;
  return a.algorithm == b.algorithm && knot_dname_is_equal(a.name, b.name) &&
         view_of(a.secret.data, a.secret.size) == view_of(b.secret.data, b.secret.size);
}

uint16_t Signer::check_request(const Query& request, bool well_formed) {
  const knot_pkt_t* packet = request.packet();
  request_ = well_formed && packet->tsig_rr != nullptr ? &request : nullptr;
  has_replied_ = false;
  error_ = 0;
  if (request_ == nullptr) return 0;
  int result = KNOT_TSIG_EBADKEY;
  for (const TsigKey* key : keys_) {
    if (key == nullptr || result == KNOT_EOK || result == KNOT_TSIG_EBADTIME) continue;
    const int checked =
        knot_tsig_server_check(packet->tsig_rr, packet->wire, packet->size, &key->native_->key);
    if (checked == KNOT_TSIG_EBADKEY) continue;
    result = checked;
    key_ = key;
  }
  if (result != KNOT_EOK) error_ = KNOT_RCODE_BADSIG;
  if (result == KNOT_TSIG_EBADKEY) error_ = KNOT_RCODE_BADKEY;
  if (result == KNOT_TSIG_EBADTIME) error_ = KNOT_RCODE_BADTIME;
  mac_ = view_of(knot_tsig_rdata_mac(packet->tsig_rr), knot_tsig_rdata_mac_length(packet->tsig_rr));
  return error_;
}

size_t Signer::reply_bytes() const {
  return has_valid_request() ? knot_tsig_wire_maxsize(&key_->native_->key) : 0;
}

void Signer::sign_reply(std::string& message) {
  if (knot_tsig_can_sign(error_)) return sign(message, std::exchange(has_replied_, true));
  // RFC 8945 5.3.2: such an error is not signed.
  const knot_rrset_t* signature = request_->packet()->tsig_rr;
  size_t size = message.size();
  message.resize(size + kSignatureBytesMax);
  knot_tsig_add(writable_octets(message), &size, message.size(), error_, signature);
  message.resize(size);
}

void Signer::sign_request(std::string& message) {
  mac_.clear();
  if (key_ != nullptr) sign(message, false);
}

void Signer::sign(std::string& message, bool continues) {
  const knot_tsig_key_t* key = &key_->native_->key;
  std::array<uint8_t, kDigestBytesMax> digest{};
  size_t digest_bytes = digest.size();
  size_t size = message.size();
  message.resize(size + kSignatureBytesMax);
  uint8_t* const wire = writable_octets(message);
  if (continues) {
    knot_tsig_sign_next(wire, &size, message.size(), octets_of(mac_), mac_.size(), digest.data(),
                        &digest_bytes, key, wire, size);
  } else {
    const uint64_t asked_at =
        request_ != nullptr ? knot_tsig_rdata_time_signed(request_->packet()->tsig_rr) : 0;
    knot_tsig_sign(wire, &size, message.size(), octets_of(mac_), mac_.size(), digest.data(),
                   &digest_bytes, key, error_, asked_at);
  }
  message.resize(size);
  mac_ = view_of(digest.data(), digest_bytes);
}

bool Signer::accepts_reply(const Query& reply) const {
  const knot_pkt_t* packet = reply.packet();
  return key_ == nullptr ||
         (packet->tsig_rr != nullptr &&
          knot_tsig_client_check(packet->tsig_rr, packet->wire, packet->size, octets_of(mac_),
                                 mac_.size(), &key_->native_->key, 0) == KNOT_EOK);
}

}  // namespace kvorum::dns
