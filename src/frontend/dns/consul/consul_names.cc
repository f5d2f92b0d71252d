#include "frontend/dns/consul/consul_names.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <span>

#include "base/letter_case.h"
#include "client/instance.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/records.h"
#include "frontend/dns/reverse_index.h"

namespace kvorum::dns {

namespace {

constexpr std::string_view kHexDigits = "0123456789abcdef";
constexpr std::string_view kReverseV4{"\7in-addr\4arpa\0", 14};
constexpr std::string_view kReverseV6{"\3ip6\4arpa\0", 10};

class Labels {
 public:
  Labels(std::string_view name, std::string_view domain) {
    for (; name.size() > domain.size(); name = parent_of(name)) {
      labels_[count_++] = name.substr(1, static_cast<uint8_t>(name.front()));
    }
  }
  std::span<std::string_view> all() { return {labels_.data(), count_}; }

 private:
  std::array<std::string_view, KNOT_DNAME_MAXLABELS> labels_;
  size_t count_ = 0;
};

std::string joined(std::span<const std::string_view> labels, std::string_view separator = ".") {
  std::string text;
  for (const std::string_view label : labels) {
    text.append(text.empty() ? "" : separator).append(label);
  }
  return text;
}

// Empty unless the digits make an address.
std::string address_in_hex(std::string_view digits) {
  if (digits.size() != 2 * sizeof(in_addr) && digits.size() != 2 * sizeof(in6_addr)) return {};
  if (digits.find_first_not_of(kHexDigits) != std::string_view::npos) return {};
  std::string bytes;
  for (; !digits.empty(); digits.remove_prefix(2)) {
    bytes += static_cast<char>(kHexDigits.find(digits[0]) * 16 + kHexDigits.find(digits[1]));
  }
  return bytes;
}

void read_service(std::span<const std::string_view> labels, ConsulName& name) {
  name.kind = ConsulName::Kind::kService;
  if (labels.size() == 2 && labels[0].starts_with('_') && labels[1].starts_with('_')) {
    name.subject = labels[0].substr(1);
    if (labels[1] != "_tcp") name.tag = labels[1].substr(1);
  } else {
    name.subject = labels.back();
    name.tag = joined(labels.first(labels.size() - 1));
  }
}

// False if the labels name a peer, a sameness group, or another namespace or partition.
bool read_locality(std::span<const std::string_view> labels, ConsulName& name) {
  if (labels.size() == 1) {
    name.datacenter = labels.front();
    return true;
  }
  for (; labels.size() >= 2; labels = labels.subspan(2)) {
    if (labels[1] == "dc") {
      name.datacenter = labels[0];
      name.has_dc_label = true;
    } else if (labels[0] != "default" || (labels[1] != "ns" && labels[1] != "ap")) {
      return false;
    }
  }
  return labels.empty();
}

}  // namespace

ConsulDomains::ConsulDomains(const ConsulDnsOptions& options)
    : main(plain_name(lower_case(options.domain))),
      other(plain_name(lower_case(options.alt_domain))) {}

std::string_view ConsulDomains::of(std::string_view name) const {
  std::string_view found;
  for (const std::string* domain : {&main, &other}) {
    if (domain->size() > found.size() && is_at_or_below(name, *domain)) found = *domain;
  }
  return found;
}

ConsulName ConsulName::parse(std::string_view name, std::string_view domain, uint16_t type) {
  constexpr std::string_view kKinds[] = {"service", "node", "addr", "query", "connect"};
  Labels split(name, domain);
  const std::span<const std::string_view> labels = split.all();
  const auto found = std::find_if(labels.rbegin(), labels.rend(), [&](std::string_view label) {
    return std::ranges::count(kKinds, label) > 0 ||
           (type == KNOT_RRTYPE_SRV && label.starts_with('_'));
  });
  const auto behind = static_cast<size_t>(found - labels.rbegin());
  if (found == labels.rend()) return {};
  const bool is_implied = found->starts_with('_');
  const auto before = labels.first(labels.size() - behind - (is_implied ? 0 : 1));
  if (before.empty()) return {};
  ConsulName parsed;
  if (*found != "addr" && !read_locality(labels.last(behind), parsed)) return {};
  if (is_implied || *found == "service") {
    read_service(before, parsed);
  } else if (*found == "node") {
    parsed.kind = Kind::kNode;
    parsed.subject = joined(before);
  } else if (*found == "addr" && before.size() == 1) {
    parsed.subject = address_in_hex(before.front());
    if (!parsed.subject.empty()) parsed.kind = Kind::kAddress;
  }
  return parsed;
}

std::string plain_name(std::string_view text, std::string_view rest) {
  if (text.ends_with('.')) text.remove_suffix(1);
  if (text.empty() || rest.empty() || text.size() + 1 + rest.size() > KNOT_DNAME_MAXLEN) return {};
  if (!client::is_plain_name(text)) return {};
  std::string name;
  name.reserve(text.size() + 1 + rest.size());
  for (size_t at = 0; at <= text.size();) {
    const std::string_view label = text.substr(at, text.find('.', at) - at);
    if (label.empty() || label.size() > KNOT_DNAME_MAXLABELLEN) return {};
    name.append(1, static_cast<char>(label.size())).append(label);
    at += label.size() + 1;
  }
  name += rest;
  return name;
}

std::string address_bytes(std::string_view host) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (host.size() >= text.size() || host.find('\0') != std::string_view::npos) return {};
  host.copy(text.data(), host.size());
  in6_addr address{};
  if (inet_pton(AF_INET, text.data(), &address) == 1) {
    return std::string(view_of(&address, sizeof(in_addr)));
  }
  if (inet_pton(AF_INET6, text.data(), &address) != 1) return {};
  const std::string_view bytes = view_of(&address, sizeof address);
  return std::string(
      bytes.substr(IN6_IS_ADDR_V4MAPPED(&address) ? sizeof address - sizeof(in_addr) : 0));
}

std::string address_text(std::string_view bytes) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  inet_ntop(bytes.size() == sizeof(in_addr) ? AF_INET : AF_INET6, bytes.data(), text.data(),
            text.size());
  return text.data();
}

std::string hex_label(std::string_view bytes) {
  std::string label;
  for (const char each : bytes) {
    const size_t byte = static_cast<uint8_t>(each);
    label.append({kHexDigits[byte / 16], kHexDigits[byte % 16]});
  }
  return label;
}

bool is_reverse_name(std::string_view name) {
  return name.ends_with(kReverseV4) || name.ends_with(kReverseV6);
}

std::string reversed_address(std::string_view name) {
  if (!is_reverse_name(name)) return {};
  const bool v4 = name.ends_with(kReverseV4);
  Labels labels(name, v4 ? kReverseV4 : kReverseV6);
  std::ranges::reverse(labels.all());
  std::string bytes =
      v4 ? address_bytes(joined(labels.all())) : address_in_hex(joined(labels.all(), ""));
  return !bytes.empty() && reverse_name(bytes) == name ? bytes : std::string();
}

// RFC 1464 2
std::string meta_text_data(std::string_view key, std::string_view value) {
  std::string text;
  if (lower_case(key).starts_with("rfc1035-")) {
    text = value;
  } else {
    for (size_t at = 0; at < key.size(); ++at) {
      const bool is_outer = at < key.find_first_not_of(' ') || at > key.find_last_not_of(' ');
      text.append(is_outer || key[at] == '`' || key[at] == '=' ? "`" : "").append(1, key[at]);
    }
    text += '=';
    for (const char c : value) text.append(c == '`' ? 2 : 1, c);
  }
  return text_data(text);
}

}  // namespace kvorum::dns
