// IpNetwork: a range of IP addresses in CIDR notation. An IPv4-mapped IPv6 address counts as IPv4,
// so ::/0 contains no IPv4 address.
#pragma once

#include <sys/socket.h>

#include <array>
#include <cstdint>
#include <string_view>

#include "base/result.h"

namespace kvorum::net {

class IpNetwork {
 public:
  //   text = address ["/" prefix length]
  // An address with bits behind its prefix is refused, because it may have meant a single host.
  static Result<IpNetwork> parse(std::string_view text);

  // `address` must be as large as its family requires. False unless it is IPv4 or IPv6.
  bool contains(const sockaddr* address) const;

 private:
  using Bits = std::array<uint64_t, 2>;  // of an IPv6 address, in network byte order

  Bits first_{};
  Bits mask_{};
  bool is_v4_ = false;
};

}  // namespace kvorum::net
