#include "node/ports/admission.h"

#include <sys/resource.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <string_view>

#include "base/compartment.h"
#include "base/logger.h"

namespace kvorum::server {

namespace {

// For the log, the store, snapshots, listeners and the threads' epolls, for the spare connections
// of the HTTP port, and for the 256 connections of the peer port that have not authenticated yet.
constexpr rlim_t kReservedDescriptors = 512;

constexpr std::string_view kTooManyClients = "-ERR max number of clients reached\r\n";

// Only root can raise the hard limit.
rlim_t raise_descriptor_limit(rlim_t wanted) {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return wanted;
  // An embedded node leaves the limit to its host program.
  if (limit.rlim_cur >= wanted || Compartment::current() != nullptr) return limit.rlim_cur;
  rlimit raised{wanted, std::max(wanted, limit.rlim_max)};
  if (setrlimit(RLIMIT_NOFILE, &raised) == 0) return wanted;
  raised = {std::min(wanted, limit.rlim_max), limit.rlim_max};
  return setrlimit(RLIMIT_NOFILE, &raised) == 0 ? raised.rlim_cur : limit.rlim_cur;
}

}  // namespace

uint32_t make_room_for_clients(uint32_t clients) {
  const rlim_t limit = raise_descriptor_limit(clients + kReservedDescriptors);
  // If the limit is very low, clients get half of it.
  const rlim_t room = std::max(limit - std::min(limit, kReservedDescriptors), limit / 2);
  return static_cast<uint32_t>(std::min<rlim_t>(clients, room));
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
