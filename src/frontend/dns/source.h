// Source: the string, field or member that records come from, and what is known about its expiry.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "client/instance_details.h"

namespace kvorum::dns {

struct Lifetime {
  static constexpr Monotonic kForever = Monotonic::max();

  std::string_view key;
  const std::string* field = nullptr;  // null for the lifetime of the key itself
  // A lower bound, because renewals have no events. Zero if it is unknown.
  Monotonic deadline = kForever;
  Monotonic checked_at{0};
  bool expires = false;  // according to the events; checks do not change it
  bool missing = false;  // according to the last check
};

struct Source {
  bool expires() const { return own.expires || of_key->expires || heartbeats != nullptr; }

  std::string value;  // empty if it has no records
  size_t weight = 0;  // about the memory that it takes with its records
  Lifetime own;
  const Lifetime* of_key = nullptr;
  // The states of an instance's TTL checks, if it has any. Only valid unless it is critical.
  std::unique_ptr<std::vector<const Lifetime*>> heartbeats;
  uint32_t ttl = 0;                                  // the shortest of its records
  client::Health health = client::Health::kPassing;  // if critical, the tree lacks its records
  bool is_member = false;                            // an instance in a set
};

}  // namespace kvorum::dns
