// The records of a zone transfer: AXFR (RFC 5936) or condensed IXFR (RFC 1995).
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "frontend/dns/name_tree.h"

namespace kvorum::dns {

using EmitRecord =
    std::function<void(std::string_view owner, uint16_t type, uint32_t ttl, std::string_view data)>;

// Emits the changes after `known_serial` if the journal has them, and otherwise the whole zone.
// `serial` is the tree's, or a step towards it (serial_steps.h).
void transfer_zone(const Settings& settings, const NameTree& tree, const NameNode& apex,
                   uint32_t serial, std::optional<uint32_t> known_serial, const EmitRecord& emit);

}  // namespace kvorum::dns
