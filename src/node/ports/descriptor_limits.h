// Fits the numbers of connections in a configuration to the process' limit of file descriptors.
#pragma once

#include <string>

#include "config/config.h"

namespace kvorum::server {

// If descriptors are scarce, the HTTP port gets at most half of them.
void fit_http(Config& config);
// How many health checks may run at once. They get at most an eighth of the descriptors.
uint32_t room_for_probes(const Config& config);
// As in Redis, the node serves fewer clients if the system's limit does not allow more.
void fit_clients(Config& config);
// Why CONFIG SET refuses this server.max_clients; empty if it does not.
std::string too_many_clients(const Config& config);

}  // namespace kvorum::server
