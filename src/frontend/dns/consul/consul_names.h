// The names in Consul's DNS. Any thread.
//
//   name = {tag "."} service ".service" rest | "_" service "._" (tag | "tcp") [".service"] rest
//        | node ".node" rest | hex address ".addr" {"." label} "." domain
//   rest = ("." datacenter | {".default.ns" | ".default.ap" | "." datacenter ".dc"}) "." domain
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "frontend/dns/consul_domain.h"

namespace kvorum::dns {

struct ConsulDomains {
  ConsulDomains() = default;
  explicit ConsulDomains(const ConsulDnsOptions& options);
  // The longest that contains `name`. Empty if none does.
  std::string_view of(std::string_view name) const;

  std::string main;
  std::string other;  // may be empty
};

struct ConsulName {
  enum class Kind : uint8_t { kNone, kService, kNode, kAddress };

  // `type` is that of the query, because only for SRV may the label `service` be left out.
  static ConsulName parse(std::string_view name, std::string_view domain, uint16_t type);

  Kind kind = Kind::kNone;
  std::string subject;  // a service, a node, or the bytes of an address
  std::string tag;
  std::string_view datacenter;
  bool has_dc_label = false;
};

// The labels of `text`, in its letter case, followed by `rest`. Empty unless they are plain labels
// that fit into a name.
std::string plain_name(std::string_view text, std::string_view rest = {"\0", 1});
// The 4 or 16 bytes of an IP address. Empty for a host name.
std::string address_bytes(std::string_view host);
std::string address_text(std::string_view bytes);
// The label of an address under `addr`.
std::string hex_label(std::string_view bytes);

bool is_reverse_name(std::string_view name);
// The bytes of the address that a name in in-addr.arpa or ip6.arpa stands for, or nothing.
std::string reversed_address(std::string_view name);

// The data of the TXT record for one pair of a node's metadata.
std::string meta_text_data(std::string_view key, std::string_view value);

}  // namespace kvorum::dns
