#include "net/ip_network.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <bit>
#include <cstring>
#include <optional>
#include <string>

#include "base/parse_number.h"

namespace kvorum::net {

namespace {

constexpr unsigned kIpv6Bits = 128;
constexpr unsigned kIpv4Bits = 32;
constexpr size_t kMappedIpv4Offset = 12;

in6_addr mapped_to_ipv6(in_addr v4) {
  in6_addr v6{};
  v6.s6_addr[kMappedIpv4Offset - 2] = v6.s6_addr[kMappedIpv4Offset - 1] = 0xff;
  std::memcpy(&v6.s6_addr[kMappedIpv4Offset], &v4, sizeof v4);
  return v6;
}

}  // namespace

Result<IpNetwork> IpNetwork::parse(std::string_view text) {
  const size_t slash = text.find('/');
  const std::string host(text.substr(0, slash));
  in_addr v4{};
  in6_addr ip{};
  const bool dotted = inet_pton(AF_INET, host.c_str(), &v4) == 1;
  if (dotted) ip = mapped_to_ipv6(v4);
  if ((!dotted && inet_pton(AF_INET6, host.c_str(), &ip) != 1) ||
      host.find('\0') != std::string::npos) {
    return fail("'{}' is not a network: write it like 10.0.0.0/8, fd00::/8 or 192.0.2.1", text);
  }
  const unsigned longest = dotted ? kIpv4Bits : kIpv6Bits;
  std::optional<unsigned> length = longest;
  if (slash != std::string_view::npos) length = parse_number<unsigned>(text.substr(slash + 1));
  if (!length || *length > longest) {
    return fail("'{}' is not a network: the number after / must be from 0 to {}", text, longest);
  }
  in6_addr mask{};
  for (unsigned bit = 0; bit < kIpv6Bits - longest + *length; ++bit) {
    mask.s6_addr[bit / 8] |= static_cast<uint8_t>(0x80U >> bit % 8);
  }
  IpNetwork network;
  network.first_ = std::bit_cast<Bits>(ip);
  network.mask_ = std::bit_cast<Bits>(mask);
  network.is_v4_ = IN6_IS_ADDR_V4MAPPED(&ip);
  if (((network.first_[0] & ~network.mask_[0]) | (network.first_[1] & ~network.mask_[1])) != 0) {
    return fail("'{}' is not a network: write its first address, or {} for one host", text, host);
  }
  return network;
}

bool IpNetwork::contains(const sockaddr* address) const {
  in6_addr ip{};
  if (address->sa_family == AF_INET) {
    sockaddr_in v4{};
    std::memcpy(&v4, address, sizeof v4);
    ip = mapped_to_ipv6(v4.sin_addr);
  } else if (address->sa_family == AF_INET6) {
    sockaddr_in6 v6{};
    std::memcpy(&v6, address, sizeof v6);
    ip = v6.sin6_addr;
  } else {
    return false;
  }
  const bool is_v4 = IN6_IS_ADDR_V4MAPPED(&ip);
  const auto bits = std::bit_cast<Bits>(ip);
  return (bits[0] & mask_[0]) == first_[0] && (bits[1] & mask_[1]) == first_[1] && is_v4 == is_v4_;
}

}  // namespace kvorum::net
