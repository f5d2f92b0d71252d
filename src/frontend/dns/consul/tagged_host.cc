#include "frontend/dns/consul/tagged_host.h"

#include "frontend/dns/knot.h"

namespace kvorum::dns {

namespace {

// A query visits many instances, so this spares it the JSON parser. Record has written the text
// without blanks, and with its members in order. A quote after `{` or `,` is never in a string.
//   member = quoted tag ":" (quoted host | "{" quoted "Address" ":" quoted host "," port "}")
std::string_view host_after(std::string_view json, std::string_view quoted_tag) {
  constexpr std::string_view kObjectHead = R"({"Address":)";
  size_t at = json.find(quoted_tag, 1);
  while (at != std::string_view::npos && json[at - 1] != '{' && json[at - 1] != ',') {
    at = json.find(quoted_tag, at + 1);
  }
  if (at == std::string_view::npos) return {};
  json.remove_prefix(at + quoted_tag.size());
  if (json.starts_with(kObjectHead)) json.remove_prefix(kObjectHead.size());
  return json.starts_with('"') ? json.substr(1, json.find('"', 1) - 1) : std::string_view();
}

}  // namespace

std::string_view tagged_host(const client::Record& record, uint16_t type) {
  const std::string_view json = record.tagged_addresses;
  const std::string_view v6 = type == KNOT_RRTYPE_A ? "" : host_after(json, R"("lan_ipv6":)");
  return !v6.empty() || type == KNOT_RRTYPE_AAAA ? v6 : host_after(json, R"("lan_ipv4":)");
}

}  // namespace kvorum::dns
