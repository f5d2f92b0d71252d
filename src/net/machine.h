// What a server asks of the machine that it runs on.
#pragma once

#include <cstdint>
#include <string>

namespace kvorum::net {

// Empty if it is unknown.
std::string machine_name();

enum class HardLimit : uint8_t { kKeep, kRaiseAsRoot };

// Returns the limit on open files afterwards, which may be lower or higher than `wanted`. An
// embedded node leaves the limit to its host program.
uint64_t raise_descriptor_limit(uint64_t wanted, HardLimit hard);

}  // namespace kvorum::net
