// The types that BIND reads in a zone file and libknot does not. One thread.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "frontend/dns/zone_scanner.h"

namespace kvorum::dns {

struct RareType {
  std::string_view name;
  uint16_t type;
  // A letter for each field (zone_rare_types.cc). Empty if it has only the generic notation.
  std::string_view fields;
};

std::span<const RareType> rare_types();
Result<std::string> read_rare_data(ZoneScanner& scanner, const RareType& type,
                                   std::span<const std::string_view> words,
                                   std::string_view origin);

}  // namespace kvorum::dns
