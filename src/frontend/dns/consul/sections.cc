#include "frontend/dns/consul/sections.h"

#include "frontend/dns/knot.h"
#include "frontend/dns/records.h"

namespace kvorum::dns {

void Sections::begin(std::string_view question, size_t offset, size_t bytes_max,
                     size_t answers_max) {
  question_ = question;
  offset_ = offset;
  bytes_max_ = bytes_max;
  answers_max_ = answers_max;
  go_back({});
}

bool Sections::add(Section section, std::string_view owner, uint16_t type, uint32_t ttl,
                   std::string_view data) {
  std::array<uint8_t, 10> fixed{};
  if (owner == question_) owner = "\xc0\x0c";
  const size_t used =
      bytes_[kAnswer].size() + bytes_[kAuthority].size() + bytes_[kAdditional].size();
  if (used + owner.size() + fixed.size() + data.size() > bytes_max_) return false;
  if (section == kAnswer && counts_[kAnswer] >= answers_max_) return false;
  knot_wire_write_u16(fixed.data(), type);
  knot_wire_write_u16(&fixed[2], KNOT_CLASS_IN);
  knot_wire_write_u32(&fixed[4], ttl);
  knot_wire_write_u16(&fixed[8], static_cast<uint16_t>(data.size()));
  bytes_[section].append(owner).append(view_of(fixed.data(), fixed.size())).append(data);
  ++counts_[section];
  return true;
}

std::string Sections::pointer_to_last(std::string_view name) const {
  constexpr size_t kPointerMark = 0xc000;
  const size_t at = offset_ + bytes_[kAnswer].size() - name.size();
  if (at > KNOT_WIRE_PTR_MAX) return std::string(name);
  return wire_u16(static_cast<uint16_t>(kPointerMark | at));
}

Sections::Mark Sections::mark() const {
  return {{bytes_[kAnswer].size(), bytes_[kAuthority].size(), bytes_[kAdditional].size()}, counts_};
}

void Sections::go_back(const Mark& mark) {
  for (size_t section = 0; section < bytes_.size(); ++section) {
    bytes_[section].resize(mark.bytes[section]);
  }
  counts_ = mark.counts;
}

}  // namespace kvorum::dns
