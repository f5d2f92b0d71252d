// How many cores this process may use.
#pragma once

#include <cstdint>
#include <string>

namespace kvorum {

// Those that it may run on, or the quota of its container if that is lower. At least 1.
uint32_t machine_cores();

// The lowest quota of these control groups (control_groups.h), rounded up to whole cores;
// UINT32_MAX if there is none.
uint32_t control_group_cores(const std::string& membership, const std::string& root);

}  // namespace kvorum
