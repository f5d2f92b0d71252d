#include "client/check_address.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <strings.h>

#include <algorithm>

#include "base/parse_number.h"
#include "client/instance.h"

namespace kvorum::client {

CheckAddress CheckAddress::of(std::string_view target) {
  CheckAddress address;
  const size_t mark = target.find("://");
  if (mark != std::string_view::npos && mark == target.find_first_of(":/?#")) {
    address.scheme = target.substr(0, mark);
    target.remove_prefix(mark + 3);
  }
  std::string_view host = target.substr(0, target.find_first_of("/?#"));
  address.rest = target.substr(host.size());
  address.user = host.substr(0, host.rfind('@') + 1);
  host.remove_prefix(address.user.size());
  if (const size_t colon = host.rfind(':'); colon != host.npos && !host.ends_with(']')) {
    address.port = host.substr(colon + 1);
    if (address.port.starts_with('+')) address.port.remove_prefix(1);
    host = host.substr(0, colon);
  }
  const bool has_brackets = host.starts_with('[') && host.ends_with(']');
  address.host = has_brackets ? host.substr(1, host.size() - 2) : host;
  return address;
}

bool CheckAddress::is_local() const {
  std::string name(host);
  in6_addr bytes{};
  if (inet_pton(AF_INET6, name.c_str(), &bytes) == 1 ||
      inet_pton(AF_INET6, ("::ffff:" + name).c_str(), &bytes) == 1) {
    if (!IN6_IS_ADDR_V4MAPPED(&bytes)) {
      return IN6_IS_ADDR_LOOPBACK(&bytes) || IN6_IS_ADDR_UNSPECIFIED(&bytes);
    }
    return bytes.s6_addr[12] == IN_LOOPBACKNET || bytes.s6_addr32[3] == INADDR_ANY;
  }
  if (name.ends_with('.')) name.pop_back();
  return host.empty() || strcasecmp(name.c_str(), "localhost") == 0;
}

bool CheckAddress::is_host_and_port() const {
  const bool is_number = port.find_first_not_of("0123456789") == std::string_view::npos;
  const bool has_port =
      is_number ? parse_number<uint16_t>(port).value_or(0) != 0 : is_plain_name(port);
  const auto is_odd = [](unsigned char c) { return c <= ' ' || c == '[' || c == ']'; };
  return has_port && scheme.empty() && user.empty() && rest.empty() &&
         std::ranges::none_of(host, is_odd);
}

std::string CheckAddress::text() const {
  const bool is_ipv6 = host.find(':') != std::string_view::npos;
  return fmt::format("{}{}{}{}{}{}{}{}{}", scheme, scheme.empty() ? "" : "://", user,
                     is_ipv6 ? "[" : "", host, is_ipv6 ? "]" : "", port.empty() ? "" : ":", port,
                     rest);
}

}  // namespace kvorum::client
