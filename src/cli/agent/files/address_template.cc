#include "cli/agent/files/address_template.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <regex.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstring>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>

#include "base/file_text.h"
#include "base/letter_case.h"
#include "base/parse_number.h"
#include "base/split.h"
#include "config/read_file.h"
#include "net/address.h"
#include "net/fd.h"
#include "net/ip_network.h"

namespace kvorum::cli::agent {

namespace {

using Call = std::vector<std::string>;  // a function's name and its arguments
using Filter = std::function<bool(const InterfaceAddress&)>;

constexpr size_t kTemplateBytesMax = 1024;
// The C library needs exponential memory for nested repetitions.
constexpr ptrdiff_t kRepetitionsMax = 8;

// RFC 6890's special addresses, in two parts.
constexpr std::string_view kNotForwardable =
    "0.0.0.0/8|127.0.0.0/8|169.254.0.0/16|192.0.0.0/24|192.0.2.0/24|198.51.100.0/24|"
    "203.0.113.0/24|240.0.0.0/4|::/127|2001:10::/28|2001:db8::/32|fe80::/10";
constexpr std::string_view kForwardableSpecial =
    "10.0.0.0/8|100.64.0.0/10|172.16.0.0/12|192.88.99.0/24|192.168.0.0/16|198.18.0.0/15|"
    "64:ff9b::/96|100::/64|2001::/23|2002::/16|fc00::/7";

// What each source means, as a pipeline after GetAllInterfaces.
constexpr std::pair<std::string_view, std::string_view> kSources[] = {
    {"GetAllInterfaces", ""},
    {"GetDefaultInterfaces", "include flags default-route"},
    {"GetPrivateInterfaces",
     "include flags forwardable | include flags up | sort default,type,size | include rfc 6890"},
    {"GetPublicInterfaces",
     "include flags forwardable | include flags up | sort default,type,size | exclude rfc 6890"},
    {"GetPrivateIP", "GetPrivateInterfaces | attr address"},
    {"GetPublicIP", "GetPublicInterfaces | attr address"},
    {"GetPrivateIPs",
     "include flags forwardable | sort type,size | include rfc 6890 | join address \" \""},
    {"GetPublicIPs", "sort type,size | exclude rfc 6890 | join address \" \""},
    {"GetInterfaceIP", "include flags forwardable | sort type,size | attr address"},
    {"GetInterfaceIPs", "sort type,size | join address \" \""}};

bool is_ipv6(const InterfaceAddress& each) {
  return each.address.find(':') != std::string::npos;
}

net::SocketAddress socket_address(const std::string& address) {
  const auto found = net::resolve({address, 0, {}}, true);
  return found ? found->front() : net::SocketAddress{};
}

// `network` may have bits after its prefix, as in 10.1.2.3/8.
Result<net::IpNetwork> network_of(std::string_view text) {
  const size_t slash = text.find('/');
  net::SocketAddress first = socket_address(std::string(text.substr(0, slash)));
  if (slash == text.npos || first.size == 0) return net::IpNetwork::parse(text);
  const bool is_v4 = first.family() == AF_INET;
  auto* bytes = reinterpret_cast<uint8_t*>(&first.storage) +
                (is_v4 ? offsetof(sockaddr_in, sin_addr) : offsetof(sockaddr_in6, sin6_addr));
  for (unsigned bit = parse_number<unsigned>(text.substr(slash + 1)).value_or(128);
       bit < (is_v4 ? 32U : 128U); ++bit) {
    bytes[bit / 8] &= static_cast<uint8_t>(~(0x80U >> bit % 8));
  }
  return net::IpNetwork::parse(net::parse_address(first.text())->host.append(text.substr(slash)));
}

// As in Consul, a network must contain the whole subnet of an address.
Result<Filter> in_networks(std::string_view list) {
  std::vector<std::pair<net::IpNetwork, unsigned>> networks;
  for (const std::string& text : split<std::string>(list, "|")) {
    const Result<net::IpNetwork> network = network_of(text);
    if (!network) return tl::unexpected(network.error());
    const unsigned all_bits = text.find(':') == text.npos ? 32 : 128;
    const std::string bits = text.substr(std::min(text.find('/'), text.size() - 1) + 1);
    networks.emplace_back(*network, parse_number<unsigned>(bits).value_or(all_bits));
  }
  return [networks](const InterfaceAddress& each) {
    const net::SocketAddress address = socket_address(each.address);
    return std::ranges::any_of(networks, [&](auto& one) {
      return one.first.contains(address.get()) && each.prefix_bits >= one.second;
    });
  };
}

Result<Filter> in_rfcs(std::string_view list) {
  const std::map<std::string, std::string> known{
      {"1918", "10.0.0.0/8|172.16.0.0/12|192.168.0.0/16"},
      {"3927", "169.254.0.0/16"},
      {"4193", "fc00::/7"},
      {"6598", "100.64.0.0/10"},
      {"6890", fmt::format("{}|{}", kNotForwardable, kForwardableSpecial)}};
  std::string networks;
  for (const std::string& number : split<std::string>(list, "|")) {
    if (!known.contains(number)) return fail("RFC {} is not supported", number);
    networks += known.at(number) + '|';
  }
  return in_networks(networks);
}

// As in Consul, all flags of the interface must be set, or one property of the address must hold.
Result<Filter> has_flags(std::string_view list) {
  const std::map<std::string, unsigned> bits{{"up", IFF_UP},
                                             {"broadcast", IFF_BROADCAST},
                                             {"multicast", IFF_MULTICAST},
                                             {"point-to-point", IFF_POINTOPOINT}};
  const std::map<std::string, std::pair<std::string_view, bool>> properties{
      {"forwardable", {kNotForwardable, false}},
      {"loopback", {"127.0.0.0/8|::1", true}},
      {"link-local unicast", {"169.254.0.0/16|fe80::/10", true}},
      {"global unicast", {"127.0.0.0/8|::1|169.254.0.0/16|fe80::/10", false}}};
  if (list == "default-route") return &InterfaceAddress::has_default_route;
  unsigned wanted = 0;
  std::vector<std::pair<Filter, bool>> tests;
  for (const std::string& name : split<std::string>(lower_case(list), "|")) {
    if (bits.contains(name)) {
      wanted |= bits.at(name);
    } else if (const auto found = properties.find(name); found != properties.end()) {
      tests.emplace_back(*in_networks(found->second.first), found->second.second);
    } else {
      return fail("the flag {} is not supported", name);
    }
  }
  return [wanted, tests](const InterfaceAddress& each) {
    return (wanted != 0 && (each.flags & wanted) == wanted) ||
           std::ranges::any_of(tests, [&](auto& test) { return test.first(each) == test.second; });
  };
}

Result<Filter> matches(std::string pattern, bool of_name) {
  for (size_t at = 0; (at = pattern.find("\\d")) != pattern.npos;) pattern.replace(at, 2, "[0-9]");
  const auto repeats = [](char c) { return c == '*' || c == '+' || c == '?'; };
  bool is_simple = std::ranges::count_if(pattern, repeats) <= kRepetitionsMax;
  for (size_t at = 0; at < pattern.size(); ++at) {
    if (pattern[at] == '{' || (pattern[at] == '\\' && pattern[at + 1] != '.')) is_simple = false;
  }
  regex_t compiled;
  if (!is_simple || regcomp(&compiled, pattern.c_str(), REG_EXTENDED | REG_NOSUB) != 0) {
    return fail("the regular expression {} is not supported", pattern);
  }
  const std::shared_ptr<regex_t> shared(new regex_t(compiled), [](regex_t* each) {
    regfree(each);
    delete each;
  });
  return [shared, of_name](const InterfaceAddress& each) {
    const std::string text =
        of_name ? each.name : fmt::format("{}/{}", each.address, each.prefix_bits);
    return regexec(shared.get(), text.c_str(), 0, nullptr, 0) == 0;
  };
}

Result<Filter> filter_of(const std::string& selector, const std::string& value) {
  if (selector == "name" || selector == "address") return matches(value, selector == "name");
  if (selector == "network") return in_networks(value);
  if (selector == "rfc" || selector == "rfcs") return in_rfcs(value);
  if (selector == "flag" || selector == "flags") return has_flags(value);
  if (const auto bits = parse_number<unsigned>(value); bits && selector == "size") {
    return [bits](const InterfaceAddress& each) { return each.prefix_bits == *bits; };
  }
  if (selector != "type") return fail("the selector {} is not supported", selector);
  return [types = split<std::string>(lower_case(value), "|")](const InterfaceAddress& each) {
    return std::ranges::any_of(types, [&](const std::string& type) {
      return type == "ip" || type == (is_ipv6(each) ? "ipv6" : "ipv4");
    });
  };
}

// Bytes whose order is the ascending order of `key`.
Result<std::string> sort_key(std::string_view key, const InterfaceAddress& each) {
  const auto rank = [](unsigned number) { return fmt::format("{:03}", number); };
  if (key == "name") return each.name;
  if (key == "default") return rank(each.has_default_route ? 0 : 1);
  if (key == "private") return rank((*in_rfcs("6890"))(each) ? 0 : 1);
  const std::string type = rank(is_ipv6(each) ? 1 : 0);
  if (key == "type") return type;
  if (key == "size") return type + rank(each.prefix_bits);
  if (key != "address") return fail("sorting by {} is not supported", key);
  const net::SocketAddress address = socket_address(each.address);
  return type + std::string(reinterpret_cast<const char*>(&address.storage), address.size);
}

Status sort_by(const std::string& list, Interfaces& chosen) {
  std::vector<std::string> keys = split<std::string>(lower_case(list), ", ");
  std::ranges::reverse(keys);
  for (std::string_view key : keys) {
    const bool descends = key.starts_with('-');
    if (descends || key.starts_with('+')) key.remove_prefix(1);
    if (const auto known = sort_key(key, {}); !known) return tl::unexpected(known.error());
    std::ranges::stable_sort(chosen, [&](const auto& left, const auto& right) {
      return *sort_key(key, descends ? right : left) < *sort_key(key, descends ? left : right);
    });
  }
  return ok();
}

Result<std::vector<Call>> calls_in(std::string_view action) {
  std::vector<Call> calls(1);
  while (!(action = without_blanks(action)).empty()) {
    size_t end = 1;
    if (action[0] == '|') {
      calls.emplace_back();
    } else if (action[0] == '"' || action[0] == '`') {
      std::string& word = calls.back().emplace_back();
      for (; end < action.size() && action[end] != action[0]; ++end) {
        if (action[0] == '"' && action[end] == '\\' && end + 1 < action.size()) ++end;
        word += action[end];
      }
      if (end++ == action.size()) return fail("a quote is missing");
    } else {
      end = std::min(action.find_first_of("| \t\r\n"), action.size());
      calls.back().emplace_back(action.substr(0, end));
    }
    action.remove_prefix(end);
  }
  if (std::ranges::any_of(calls, &Call::empty)) return fail("a function is missing");
  return calls;
}

class Pipeline {
 public:
  explicit Pipeline(Interfaces all) : chosen_(std::move(all)) {}

  Result<std::string> result_of(std::string_view action) {
    if (const Status done = run(action, true); !done) return tl::unexpected(done.error());
    if (!text_) return fail(R"(it gives interfaces; add | attr "address")");
    return *text_;
  }

 private:
  Status run(std::string_view action, bool needs_source) {
    const Result<std::vector<Call>> calls = calls_in(action);
    if (!calls) return tl::unexpected(calls.error());
    for (const Call& call : *calls) {
      const bool is_first = &call == calls->data();
      const bool is_source = is_first && (needs_source || call[0].starts_with("Get"));
      if (Status done = is_source ? begin(call) : apply(call); !done) return done;
    }
    return ok();
  }

  Status begin(const Call& call) {
    const auto* source = std::ranges::find(kSources, call[0], [](auto& row) { return row.first; });
    const bool takes_name = call[0].starts_with("GetInterfaceIP");
    if (source == std::end(kSources) || call.size() != (takes_name ? 2 : 1)) return unknown(call);
    if (takes_name) {
      if (Status done = apply({"include", "name", call[1]}); !done) return done;
    }
    return source->second.empty() ? ok() : run(source->second, false);
  }

  static Status unknown(const Call& call) {
    return fail("{} with {} arguments is not supported here", call[0], call.size() - 1);
  }

  Status apply(const Call& call) {
    if (text_ || call.size() < 2) return unknown(call);
    const std::string& name = call[0];
    const std::string first = lower_case(call[1]);
    const bool has_two = call.size() == 3;
    if (has_two && (name == "include" || name == "exclude")) {
      return filter_of(first, call[2]).map([&](const Filter& filter) {
        std::erase_if(chosen_, [&](auto& each) { return filter(each) == (name == "exclude"); });
      });
    }
    if (has_two && name == "join" && first == "address") return join(call[2], chosen_.size());
    if (call.size() != 2) return unknown(call);
    if (name == "attr" && first == "address") return join("", 1);
    if (name == "sort") return sort_by(first, chosen_);
    if (name == "unique" && (first == "name" || first == "address")) {
      const auto member = first == "name" ? &InterfaceAddress::name : &InterfaceAddress::address;
      const auto is_same = [&](auto& left, auto& right) { return left.*member == right.*member; };
      chosen_.erase(std::unique(chosen_.begin(), chosen_.end(), is_same), chosen_.end());
      return ok();
    }
    const auto count = parse_number<uint16_t>(first);
    if (!count || (name != "limit" && name != "offset")) return unknown(call);
    const auto middle = chosen_.begin() + std::min<ptrdiff_t>(*count, std::ssize(chosen_));
    name == "limit" ? chosen_.erase(middle, chosen_.end()) : chosen_.erase(chosen_.begin(), middle);
    return ok();
  }

  Status join(const std::string& separator, size_t most) {
    text_.emplace();
    for (size_t i = 0; i < std::min(most, chosen_.size()); ++i) {
      *text_ += (i == 0 ? "" : separator) + chosen_[i].address;
    }
    return ok();
  }

  Interfaces chosen_;
  std::optional<std::string> text_;
};

std::string interface_of_default_route() {
  const std::string table = config::read_file("/proc/self/net/route").value_or("");
  for (std::string_view rest = table; !rest.empty();) {
    // The kernel lists the route with the lowest metric first.
    const std::vector<std::string> columns = split<std::string>(take_line(rest), kBlanks);
    if (columns.size() > 7 && columns[1] == "00000000" && columns[7] == "00000000") {
      return columns[0];
    }
  }
  return {};
}

unsigned bits_in(const sockaddr* mask, bool is_v4) {
  const auto* bytes = reinterpret_cast<const uint8_t*>(mask) +
                      (is_v4 ? offsetof(sockaddr_in, sin_addr) : offsetof(sockaddr_in6, sin6_addr));
  int bits = 0;
  for (const uint8_t byte : std::span(bytes, is_v4 ? 4 : 16)) bits += std::popcount(byte);
  return static_cast<unsigned>(bits);
}

}  // namespace

Result<Interfaces> machine_interfaces() {
  ifaddrs* list = nullptr;
  if (getifaddrs(&list) != 0) {
    return fail("the network interfaces cannot be listed: {}", net::errno_text(errno));
  }
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> owned(list, freeifaddrs);
  const std::string default_name = interface_of_default_route();
  std::multimap<unsigned, InterfaceAddress> by_index;
  for (const ifaddrs* each = list; each != nullptr; each = each->ifa_next) {
    if (each->ifa_addr == nullptr || each->ifa_netmask == nullptr) continue;
    const bool is_v4 = each->ifa_addr->sa_family == AF_INET;
    if (!is_v4 && each->ifa_addr->sa_family != AF_INET6) continue;
    net::SocketAddress address;
    address.size = is_v4 ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
    std::memcpy(&address.storage, each->ifa_addr, address.size);
    // An address may have a label, such as eth0:1.
    const std::string name(each->ifa_name, std::strcspn(each->ifa_name, ":"));
    by_index.emplace(
        if_nametoindex(name.c_str()),
        InterfaceAddress{name, net::parse_address(address.text())->host,
                         bits_in(each->ifa_netmask, is_v4), each->ifa_flags, name == default_name});
  }
  Interfaces all;
  for (auto& [index, each] : by_index) all.push_back(std::move(each));
  return all;
}

Result<std::string> expand_address_template(std::string_view text, const Interfaces& interfaces) {
  if (text.size() > kTemplateBytesMax) return fail("it has more than {} bytes", kTemplateBytesMax);
  std::string expanded;
  for (size_t open = 0; (open = text.find("{{")) != text.npos;) {
    const size_t close = text.find("}}", open);
    if (close == text.npos) return fail("its }}}} is missing");
    std::string_view before = text.substr(0, open);
    std::string_view action = text.substr(open + 2, close - open - 2);
    text.remove_prefix(close + 2);
    if (action.starts_with("- ")) {
      action.remove_prefix(1);
      before = without_trailing_blanks(before);
    }
    if (action.ends_with(" -")) {
      action.remove_suffix(1);
      text = without_blanks(text);
    }
    Result<std::string> addresses = Pipeline(interfaces).result_of(action);
    if (!addresses) return addresses;
    expanded.append(before).append(*addresses);
  }
  return expanded.append(text);
}

}  // namespace kvorum::cli::agent
