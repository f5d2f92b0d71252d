// Limits the number of clients to what the system's limit on open descriptors allows, and rejects
// connections beyond it.
#pragma once

#include <cstdint>

#include "net/fd.h"

namespace kvorum::server {

// Raises this process's limit on open descriptors as far as permitted, so that `clients`
// connections leave enough for the log, the store and the other members. Returns how many
// connections fit, which may be fewer.
uint32_t make_room_for_clients(uint32_t clients);

// Closes a connection that exceeds the limit, with Redis' error.
void turn_away(net::Fd socket);

}  // namespace kvorum::server
