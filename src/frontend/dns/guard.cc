#include "frontend/dns/guard.h"

#include <sys/random.h>

#include <cstring>

#include "base/check.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/records.h"

namespace kvorum::dns {

namespace {

constexpr size_t kBuckets = 1 << 16;
constexpr size_t kNetworkBytesV4 = 3;
constexpr size_t kNetworkBytesV6 = 7;
// RFC 9018 4.3
constexpr uint32_t kCookieAgeSecondsMax = 3600;
constexpr uint32_t kCookieSkewSecondsMax = 300;

SipKey random_secret() {
  SipKey key{};
  CHECK(getentropy(key.data(), sizeof key) == 0);
  return key;
}

}  // namespace

Guard::Guard(uint32_t answers_per_second)
    : answers_per_second_(answers_per_second),
      cookie_secret_(random_secret()),
      bucket_secret_(random_secret()),
      buckets_(kBuckets) {}

Guard::Cookie Guard::check_cookie(const Query& query, const net::SocketAddress& peer,
                                  std::string& options) const {
  uint8_t* option = knot_pkt_edns_option(query.packet(), KNOT_EDNS_OPTION_COOKIE);
  if (option == nullptr) return Cookie::kNone;
  knot_edns_cookie_t client{};
  knot_edns_cookie_t server{};
  if (knot_edns_cookie_parse(&client, &server, knot_edns_opt_get_data(option),
                             knot_edns_opt_get_length(option)) != KNOT_EOK) {
    return Cookie::kMalformed;
  }
  knot_edns_cookie_params_t parameters{};
  parameters.version = KNOT_EDNS_COOKIE_VERSION;
  parameters.timestamp = static_cast<uint32_t>(clock_.wall_ms() / 1000);
  parameters.lifetime_before = kCookieAgeSecondsMax;
  parameters.lifetime_after = kCookieSkewSecondsMax;
  parameters.client_addr = &peer.storage;
  std::memcpy(parameters.secret, cookie_secret_.data(), sizeof parameters.secret);
  const bool valid = knot_edns_cookie_server_check(&server, &client, &parameters) == KNOT_EOK;
  CHECK(knot_edns_cookie_server_generate(&server, &client, &parameters) == KNOT_EOK);
  options.append(wire_u16(KNOT_EDNS_OPTION_COOKIE))
      .append(wire_u16(knot_edns_cookie_size(&client, &server)));
  options.append(view_of(client.data, client.len)).append(view_of(server.data, server.len));
  return valid ? Cookie::kValid : Cookie::kUnverified;
}

Guard::Bucket& Guard::bucket_of(const net::SocketAddress& peer, Monotonic now) {
  const size_t bytes = peer.family() == AF_INET ? kNetworkBytesV4 : kNetworkBytesV6;
  Bucket& bucket = buckets_[sip_hash(bucket_secret_, ip_of(peer).substr(0, bytes)) % kBuckets];
  const auto second = static_cast<uint32_t>(now / std::chrono::seconds(1));
  if (bucket.second != second) bucket = {second, 0};
  return bucket;
}

void Guard::count_answer(const net::SocketAddress& peer, size_t bytes, Monotonic now) {
  constexpr size_t kBytesPerAnswer = 256;
  if (bytes >= kBytesPerAnswer)
    bucket_of(peer, now).queries += static_cast<uint32_t>(bytes / kBytesPerAnswer);
}

Guard::Verdict Guard::admit(const net::SocketAddress& peer, Monotonic now) {
  Bucket& bucket = bucket_of(peer, now);
  if (++bucket.queries <= answers_per_second_) return Verdict::kAnswer;
  return bucket.queries % 2 == 0 ? Verdict::kChallenge : Verdict::kDrop;
}

}  // namespace kvorum::dns
