#include "frontend/dns/reverse_index.h"

#include <cstdint>

namespace kvorum::dns {

namespace {

constexpr std::string_view kIpv4Suffix{"\7in-addr\4arpa\0", 14};
constexpr std::string_view kIpv6Suffix{"\3ip6\4arpa\0", 10};
constexpr size_t kIpv6LabelBytes = 64;

// The name without its suffix, which is short enough to need no allocation for most IPv4 addresses.
// Empty for other names.
std::string address_labels(std::string_view name) {
  const bool v6 = name.size() >= kIpv6LabelBytes;
  const std::string_view suffix = v6 ? kIpv6Suffix : kIpv4Suffix;
  return std::string(name.substr(0, name.ends_with(suffix) ? name.size() - suffix.size() : 0));
}

}  // namespace

std::string reverse_name(std::string_view address) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  const bool v4 = address.size() == sizeof(uint32_t);
  std::string name;
  for (auto at = address.rbegin(); at != address.rend(); ++at) {
    const size_t byte = static_cast<uint8_t>(*at);
    if (v4) {
      const std::string label = std::to_string(byte);
      name.append(1, static_cast<char>(label.size())).append(label);
    } else {
      name.append({'\1', kDigits[byte % 16], '\1', kDigits[byte / 16]});
    }
  }
  return name.append(v4 ? kIpv4Suffix : kIpv6Suffix);
}

void ReverseIndex::add(std::string_view name, const Source& source, std::string_view target) {
  targets_[{address_labels(name), &source}] = target;
}

void ReverseIndex::remove(std::string_view name, const Source& source) {
  targets_.erase({address_labels(name), &source});
}

void ReverseIndex::find(std::string_view name,
                        FunctionRef<bool(const Source&, std::string_view)> visit) const {
  const std::string labels = address_labels(name);
  if (labels.empty()) return;
  for (auto at = targets_.lower_bound({labels, nullptr}); at != targets_.end(); ++at) {
    if (at->first.first != labels || !visit(*at->first.second, at->second)) return;
  }
}

size_t ReverseIndex::bytes() const {
  constexpr size_t kTargetBytes = 96;
  return targets_.size() * kTargetBytes;
}

}  // namespace kvorum::dns
