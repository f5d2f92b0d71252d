// Which keys of the registry are instances: the option services.instances. client/instance.h
// applies it.
#pragma once

#include <cstdint>

namespace kvorum {

enum class InstanceRule : uint8_t {
  kPlain,  // only a named instance under the exact prefix, with an address or host:port
  kAuto,   // every notation, except in a nested key that looks like a setting
  kAll,
};

}  // namespace kvorum
