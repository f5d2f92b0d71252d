// Source: the string, field or member that records come from, and what is known about its expiry.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "client/instance_details.h"

namespace kvorum::dns {

// Of a key or field that expires, according to the events.
struct Lifetime {
  static constexpr Monotonic kForever = Monotonic::max();

  const std::string* key = nullptr;
  const std::string* field = nullptr;  // null for the lifetime of the key itself
  // A lower bound, because renewals have no events. Zero if it is unknown.
  Monotonic deadline{0};
  Monotonic checked_at{0};
  bool missing = false;  // according to the last check
};

// It does not refer to the registry, so a catalog can still answer while that is loaded again.
struct Source {
  bool is_instance() const { return key == nullptr; }

  const std::string* key = nullptr;  // under dns.record_prefix
  // Those of its key, its field, and the states of its TTL checks.
  std::vector<const Lifetime*> lifetimes;
  uint32_t weight = 0;                               // about the memory that its records take
  uint32_t ttl = 0;                                  // the shortest of its records
  client::Health health = client::Health::kPassing;  // if critical, the tree lacks its records
  bool expires = false;                              // it has lifetimes or a TTL check
};

}  // namespace kvorum::dns
