// Reads the words of a zone file as BIND does, which accepts more than libknot: any character in a
// name, blanks anywhere in base64 and hexadecimal data, and further types. One thread.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "frontend/dns/zone_scanner.h"

namespace kvorum::dns {

// Whether the next character would be escaped.
bool ends_with_escape(std::string_view text);
bool is_keyword(std::string_view word, std::string_view keyword);
std::string_view unquoted(std::string_view word);
// `origin` is empty if it is unknown.
Result<std::string> read_zone_name(std::string_view word, std::string_view origin);
// Such as 90 or 1h30m.
std::optional<uint32_t> read_zone_seconds(std::string_view word);
std::optional<uint16_t> read_zone_type(std::string_view word);
Result<std::string> read_zone_data(ZoneScanner& scanner, uint16_t type,
                                   std::span<const std::string_view> words,
                                   std::string_view origin);

}  // namespace kvorum::dns
