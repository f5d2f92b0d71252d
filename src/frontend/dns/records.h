// Turns keys and values into records (docs/guides/dns.md). Throughout this module, names are in
// wire format (RFC 1035 3.1), uncompressed and in lower case.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/change.h"
#include "client/health.h"
#include "frontend/dns/record_lines.h"
#include "frontend/dns/settings.h"

namespace kvorum::dns {

// One thread.
class RecordParser {
 public:
  explicit RecordParser(const Settings& settings) : settings_(settings) {}

  // The value of a key under dns.record_prefix, or of one of its elements.
  ParsedRecords parse(std::string_view key, std::string_view value);
  // For a change of any key that sets a value, or tells of one that is not available.
  ParsedRecords parse(const client::Change& change);

  struct State {
    std::string_view prefix;
    client::HealthPath path;
  };
  // Nothing unless the key holds a part of an instance's health.
  std::optional<State> state_of(std::string_view key) const;

  // A group is the instances and states of one service under one prefix, or one key with records.
  std::string group_of(std::string_view key) const;
  // The names that the records of a group are at, or for a service also below.
  std::vector<std::string> names_of(std::string_view group) const;

 private:
  ParsedRecords parse_lines(std::string_view path, std::string_view value);

  const Settings& settings_;
  RecordLines lines_;
};

// The usual key of these records; RecordLines::line_of() writes its value. Keys in another letter
// case, or with the name's last dot, add to the same records.
std::string record_key(std::string_view prefix, std::string_view owner, uint16_t type);

// What `@` stands for in the value of these records. Empty if that is unknown.
std::string_view origin_of(const Settings& settings, std::string_view owner, uint16_t type);

// Empty if `text` is not a valid name.
std::string wire_name(std::string_view text);
// With the last dot.
std::string name_text(std::string_view name);
std::string wire_u16(uint16_t number);
std::string wire_u32(uint32_t number);
// The data of a TXT record.
std::string text_data(std::string_view text);

// The parent of the root is empty.
inline std::string_view parent_of(std::string_view name) {
  return name.substr(size_t{1} + static_cast<uint8_t>(name.front()));
}
bool is_at_or_below(std::string_view name, std::string_view ancestor);

// The host that an SRV, MX or NS record points to. Empty for other types.
std::string_view target_of(uint16_t type, std::string_view data);

}  // namespace kvorum::dns
