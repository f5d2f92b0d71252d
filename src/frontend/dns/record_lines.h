// RecordLines: reads and writes the values of keys with records. One thread.
//
//   value = {entry line-end}
//   entry = data [" ttl=" seconds | ' ttl="' seconds '"'] | text
//
// `data` is written as in a zone file. `text` is a line of a TXT or SPF key that does not begin
// with a quote. In these two types ttl=60 is a valid string, so only ttl="60" is a TTL there.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "frontend/dns/record_data.h"
#include "frontend/dns/zone_scanner.h"

namespace kvorum::dns {

// As in events.
inline constexpr size_t kRecordValueBytesMax = 8 << 20;

struct ParsedRecords {
  std::vector<Record> records;
  std::string problem{};  // why something was skipped; continues a sentence about the key
};

class RecordLines {
 public:
  // `origin` is the name that `@` stands for, or empty.
  ParsedRecords parse(const std::string& owner, uint16_t type, std::string_view origin,
                      std::string_view value);
  // The line, without a line end, that parse() reads as this record. `data` may come from a
  // stranger. Fails if the data are invalid for their type, or too long.
  Result<std::string> line_of(uint16_t type, std::optional<uint32_t> ttl, std::string data);
  // Removes an entry from `value`. Nothing for a comment. The record has no owner.
  Result<std::optional<Record>> take_entry(uint16_t type, std::string_view origin,
                                           std::string_view& value);

 private:
  Result<std::optional<Record>> parse_entry(uint16_t type, std::string_view entry);
  Result<std::string> parse_data(uint16_t type, std::string_view text);

  ZoneScanner scanner_;
};

}  // namespace kvorum::dns
