// Hash slots, as the Redis Cluster specification defines them. Clients ask for them, but they have
// no effect on where a key is stored.
#pragma once

#include <cstdint>
#include <string_view>

namespace kvorum {

inline constexpr int64_t kSlots = 16384;

int64_t key_slot(std::string_view key);

}  // namespace kvorum
