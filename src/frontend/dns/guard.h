// Guard: protects third parties from queries with forged source addresses, with cookies (RFC 7873)
// and a rate limit for each network.
#pragma once

#include <string>
#include <vector>

#include "base/clock.h"
#include "base/sip_hash.h"
#include "frontend/dns/message.h"
#include "net/address.h"

namespace kvorum::dns {

class Guard {
 public:
  enum class Cookie : uint8_t { kNone, kMalformed, kUnverified, kValid };
  enum class Verdict : uint8_t { kAnswer, kChallenge, kDrop };

  explicit Guard(uint32_t answers_per_second);

  void set_limit(uint32_t answers_per_second) { answers_per_second_ = answers_per_second; }
  // Appends the EDNS option for the reply to `options`.
  Cookie check_cookie(const Query& query, const net::SocketAddress& peer,
                      std::string& options) const;
  Verdict admit(const net::SocketAddress& peer, Monotonic now);
  // Whether admit() would not answer now.
  bool is_exhausted(const net::SocketAddress& peer, Monotonic now) {
    return bucket_of(peer, now).queries >= answers_per_second_;
  }
  // A long answer counts as several.
  void count_answer(const net::SocketAddress& peer, size_t bytes, Monotonic now);

 private:
  struct Bucket {
    uint32_t second = 0;
    uint32_t queries = 0;
  };

  Bucket& bucket_of(const net::SocketAddress& peer, Monotonic now);

  uint32_t answers_per_second_;
  const SipKey cookie_secret_;
  const SipKey bucket_secret_;
  SystemClock clock_;
  std::vector<Bucket> buckets_;  // networks with the same hash share one
};

}  // namespace kvorum::dns
