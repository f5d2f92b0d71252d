// Which keys of the registry are instances: the option services.instances. client/instance.h
// applies it.
#pragma once

#include <cstdint>

namespace kvorum {

enum class InstanceRule : uint8_t {
  kAuto,  // every notation, except in a nested key that looks like a setting
  kAll,
};

}  // namespace kvorum
