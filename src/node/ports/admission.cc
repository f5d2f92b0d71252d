#include "node/ports/admission.h"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "base/logger.h"
#include "net/machine.h"

namespace kvorum::server {

namespace {

// For the log, the store, snapshots, listeners and the threads' epolls, for the spare connections
// of the HTTP port, and for the 256 connections of the peer port that have not authenticated yet.
constexpr uint64_t kReservedDescriptors = 512;

constexpr std::string_view kTooManyClients = "-ERR max number of clients reached\r\n";

}  // namespace

uint32_t make_room_for_clients(uint32_t clients) {
  const uint64_t limit =
      net::raise_descriptor_limit(clients + kReservedDescriptors, net::HardLimit::kRaiseAsRoot);
  // If the limit is very low, clients get half of it.
  const uint64_t room = std::max(limit - std::min(limit, kReservedDescriptors), limit / 2);
  return static_cast<uint32_t>(std::min<uint64_t>(clients, room));
}

void turn_away(net::Fd socket) {
  (void)send(socket.get(), kTooManyClients.data(), kTooManyClients.size(),
             MSG_DONTWAIT | MSG_NOSIGNAL);
  // Read what has arrived. Closing a socket with unread input would reset the connection, and the
  // error could be lost.
  std::array<char, 4096> dropped{};
  (void)recv(socket.get(), dropped.data(), dropped.size(), MSG_DONTWAIT);
}

}  // namespace kvorum::server
