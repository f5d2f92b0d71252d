// Turns keys and values into records (docs/guides/dns.md). Throughout this module, names are in
// wire format (RFC 1035 3.1), uncompressed and in lower case.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "frontend/dns/settings.h"

namespace kvorum::dns {

struct Record {
  std::string owner;
  uint16_t type = 0;
  std::string data;
};

struct ParsedRecords {
  std::vector<Record> records;
  bool malformed = false;  // something was skipped
};

// `field` is the field of a hash or the member of a set, and empty for a string.
ParsedRecords parse_records(const Settings& settings, std::string_view key, std::string_view field,
                            std::string_view value);

// Empty if `text` is not a valid name.
std::string wire_name(std::string_view text);
std::string wire_u16(uint16_t number);
std::string wire_u32(uint32_t number);

// The parent of the root is empty.
inline std::string_view parent_of(std::string_view name) {
  return name.substr(size_t{1} + static_cast<uint8_t>(name.front()));
}

// The host that an SRV, MX or NS record points to. Empty for other types.
std::string_view target_of(uint16_t type, std::string_view data);

}  // namespace kvorum::dns
