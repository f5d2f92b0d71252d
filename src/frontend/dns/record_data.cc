#include "frontend/dns/record_data.h"

#include <fmt/format.h>

#include <array>
#include <vector>

#include "frontend/dns/knot.h"

namespace kvorum::dns {

namespace {

// RFC 6895 3.1
bool is_data_type(uint16_t type) {
  constexpr uint16_t kMetaTypeMin = 128;
  return type != 0 && type != KNOT_RRTYPE_OPT && type != kHostAlias &&
         (type < kMetaTypeMin || type > KNOT_RRTYPE_ANY);
}

const knot_rdata_descriptor_t& layout_of(uint16_t type) {
  const knot_rdata_descriptor_t* layout = knot_get_rdata_descriptor(type);
  return layout->type_name != nullptr ? *layout : *knot_get_obsolete_rdata_descriptor(type);
}

// Each of these returns the position after the part at `at`, which is beyond `data` if the part is
// invalid.
size_t after_string(std::string_view data, size_t at) {
  return at + 1 + (at < data.size() ? size_t{static_cast<uint8_t>(data[at])} : 0);
}

size_t after_name(std::string_view data, size_t at) {
  for (const size_t first = at; at < data.size() && at - first < KNOT_DNAME_MAXLEN;) {
    if (data[at] == 0) return at + 1;
    if (static_cast<uint8_t>(data[at]) > KNOT_DNAME_MAXLABELLEN) break;
    at = after_string(data, at);
  }
  return data.size() + 1;
}

}  // namespace

std::string name_of_type(uint16_t type) {
  std::array<char, 32> name{};
  if (is_data_type(type)) knot_rrtype_to_string(type, name.data(), name.size());
  return name.data();
}

std::optional<uint16_t> type_named(std::string_view name) {
  uint16_t type = 0;
  if (name.find('\0') != std::string_view::npos ||
      knot_rrtype_from_string(std::string(name).c_str(), &type) != 0 || !is_data_type(type)) {
    return std::nullopt;
  }
  return type;
}

bool may_accompany_alias(uint16_t type) {
  return type == KNOT_RRTYPE_RRSIG || type == KNOT_RRTYPE_NSEC || type == KNOT_RRTYPE_KEY;
}

bool make_canonical(uint16_t type, std::string& data) {
  size_t at = 0;
  for (const int block : layout_of(type).block_types) {
    if (block == KNOT_RDATA_WF_END || at > data.size()) break;
    if (block > 0) {
      at += static_cast<size_t>(block);
    } else if (block == KNOT_RDATA_WF_REMAINDER) {
      at = data.size();
    } else if (block == KNOT_RDATA_WF_NAPTR_HEADER) {
      at = after_string(data, after_string(data, after_string(data, at + 2 * sizeof(uint16_t))));
    } else {
      auto* name = reinterpret_cast<uint8_t*>(data.data() + at);
      at = after_name(data, at);
      if (at <= data.size() && knot_rrtype_should_be_lowercased(type)) knot_dname_to_lower(name);
    }
  }
  return at == data.size();
}

std::optional<std::string> data_text(uint16_t type, std::string_view data) {
  if (knot_get_rdata_descriptor(type)->type_name == nullptr || type == KNOT_RRTYPE_NULL ||
      type == KNOT_RRTYPE_SIG || (type == KNOT_RRTYPE_APL && data.empty())) {
    return generic_text(data);
  }
  if (data.empty()) return std::nullopt;
  const auto size = static_cast<uint16_t>(data.size());
  std::vector<uint16_t> storage(knot_rdata_size(size) / sizeof(uint16_t) + 1);
  auto* record = reinterpret_cast<knot_rdata_t*>(storage.data());
  knot_rdata_init(record, size, octets_of(data));
  uint8_t root = 0;
  knot_rrset_t set;
  knot_rrset_init(&set, &root, type, KNOT_CLASS_IN, 0);
  set.rrs = {1, static_cast<uint32_t>(knot_rdata_size(size)), record};
  const knot_dump_style_t style{};
  std::string text(size_t{8} * size + 1024, '\0');
  const int written = knot_rrset_txt_dump_data(&set, 0, text.data(), text.size(), &style);
  if (written <= 0) return std::nullopt;
  return text.substr(0, static_cast<size_t>(written));
}

std::string generic_text(std::string_view data) {
  std::string text = fmt::format("\\# {}{}", data.size(), data.empty() ? "" : " ");
  for (const char byte : data) text += fmt::format("{:02X}", static_cast<uint8_t>(byte));
  return text;
}

}  // namespace kvorum::dns
