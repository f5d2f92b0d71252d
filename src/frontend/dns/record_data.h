// The types of records, and their data in wire format and as text. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::dns {

// The type of an instance's host name. It is served as a CNAME while its name has no other records.
inline constexpr uint16_t kHostAlias = UINT16_MAX;
inline constexpr uint32_t kTtlMax = INT32_MAX;  // RFC 2181 8

// As in a key: MX, or TYPE731. Empty for types that no zone can hold, such as OPT and ANY.
std::string name_of_type(uint16_t type);
// The reverse, in any letter case.
std::optional<uint16_t> type_named(std::string_view name);
// Whether a name may have records of this type and a CNAME (RFC 4035 2.5).
bool may_accompany_alias(uint16_t type);

// Puts the names in `data` into lower case (RFC 4034 6.2). Returns false unless the data have the
// layout of their type, which libknot relies on when it writes a message.
bool make_canonical(uint16_t type, std::string& data);
// As in a zone file. Nothing if the data are invalid.
std::optional<std::string> data_text(uint16_t type, std::string_view data);
// In the notation of RFC 3597 5.
std::string generic_text(std::string_view data);

}  // namespace kvorum::dns
