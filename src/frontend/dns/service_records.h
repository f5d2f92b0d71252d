// The records of a service's instances (docs/guides/dns.md#services).
#pragma once

#include <string>
#include <string_view>

#include "frontend/dns/records.h"

namespace kvorum::dns {

struct ServiceNames {
  // The error continues a sentence about the key.
  static Result<ServiceNames> of(std::string_view service, std::string_view domain);

  std::string addresses;
  std::string ports;
};

// `path` is the key without its prefix.
ParsedRecords parse_instance(const Settings& settings, std::string_view path,
                             std::string_view field, std::string_view value,
                             const JudgeHealth& judge);

}  // namespace kvorum::dns
