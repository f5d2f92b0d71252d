// The names of the registry's model that this folder uses throughout.
#pragma once

#include <string_view>

#include "client/registry/registry.h"

namespace kvorum::consul::registry {

using client::ByName;
using client::kAgentCheck;
using client::Record;
using client::RecordCheck;
using client::RecordsById;
using Node = client::RegistryNode;

// The ids of the checks that stand for maintenance.
inline constexpr std::string_view kNodeMaintenance = "_node_maintenance";
inline constexpr std::string_view kServiceMaintenance = "_service_maintenance:";

}  // namespace kvorum::consul::registry
