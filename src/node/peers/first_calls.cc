#include "node/peers/first_calls.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <string_view>
#include <utility>

#include "net/address.h"

namespace kvorum::server {

namespace {

// See peer::NetworkOptions. An attempt from another machine may first have to time out.
constexpr std::chrono::milliseconds kRemoteCallWithin{2000};
// The member is known to exist, and may be busy.
constexpr std::chrono::milliseconds kMarkedCallWithin{10'000};

bool binds_loopback(std::string_view host) {
  return net::is_loopback_host(host.substr(host.starts_with('-') ? 1 : 0));
}

// 0 for the address of another machine.
uint16_t loopback_port_of(std::string_view text) {
  const Result<net::Address> address = net::parse_address(text);
  return address && net::is_loopback_host(address->host) ? address->port : 0;
}

// The socket never listens, so nobody can connect to it. The error is an errno.
tl::expected<net::Fd, int> mark_port(uint16_t port) {
  net::Fd mark(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_un name{};
  name.sun_family = AF_UNIX;
  fmt::format_to(&name.sun_path[1], "kvorum-member-{}", port);
  if (bind(mark.get(), reinterpret_cast<const sockaddr*>(&name), sizeof(name)) != 0) {
    return tl::unexpected(errno);
  }
  return mark;
}

}  // namespace

void FirstCalls::await(const Config& config, std::string_view address) {
  const uint16_t port = loopback_port_of(address);
  const tl::expected<net::Fd, int> mark = mark_port(port);
  if (port != 0 && !mark && mark.error() == EADDRINUSE) {
    until_.store(SystemClock().monotonic() + kMarkedCallWithin);
  } else if (port == 0 || !std::ranges::all_of(config.server.bind, binds_loopback)) {
    until_.store(SystemClock().monotonic() + kRemoteCallWithin);
  }
}

bool FirstCalls::is_waiting() const {
  return SystemClock().monotonic() < until_.load();
}

void FirstCalls::called() {
  if (!is_waiting() || was_called_.exchange(true)) return;
  until_.store(SystemClock().monotonic() + kRemoteCallWithin);
}

void FirstCalls::expect(const std::vector<raft::Member>& members, raft::NodeId self) {
  std::map<uint16_t, net::Fd> before = std::exchange(marks_, {});
  for (const raft::Member& member : members) {
    const uint16_t port = loopback_port_of(member.peer_address);
    if (port == 0 || member.id == self) continue;
    if (before.contains(port)) {
      marks_.insert(before.extract(port));
    } else if (auto mark = mark_port(port)) {
      marks_.emplace(port, std::move(*mark));
    }
  }
}

}  // namespace kvorum::server
