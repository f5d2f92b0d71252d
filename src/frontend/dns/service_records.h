// The records of a service's instances (docs/guides/dns.md#services).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "client/registry/record.h"
#include "frontend/dns/records.h"

namespace kvorum::dns {

// How resolvers are to use the records of an instance.
struct ResolverHints {
  // `details` is the option dns.instance_details.
  static ResolverHints for_instance(const client::Record& instance, client::Health health,
                                    bool details);

  uint16_t priority = 1;
  uint16_t weight = 1;
  std::optional<uint32_t> ttl{};
};

struct ServiceNames {
  // The error continues a sentence about the key.
  static Result<ServiceNames> of(std::string_view service, std::string_view domain);

  std::string addresses;
  std::string ports;
};

// Also those of a critical instance. `health` chooses their weight.
ParsedRecords records_of_instance(const Settings& settings, const client::Record& instance,
                                  client::Health health);
// The same for a change that sets a value. If the model has no instance for it, this tells why.
ParsedRecords parse_instance(const Settings& settings, const client::Change& change,
                             size_t prefix_bytes);

}  // namespace kvorum::dns
