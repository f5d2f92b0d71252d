// The commands of the Sentinel port. None of them reaches the data or changes the cluster.
#pragma once

#include <optional>
#include <span>

#include "command/spec.h"
#include "config/config.h"
#include "net/address.h"

namespace kvorum::server {

std::span<const command::CommandSpec> sentinel_commands();

// The Sentinel address of the member with this client address: the one in sentinel.advertise, or
// else the same host with the distance that this node has between its own two ports.
std::optional<net::Address> sentinel_address(const Config& config, const net::Address& client);

}  // namespace kvorum::server
