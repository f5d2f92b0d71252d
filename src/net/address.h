// Address: an address to listen on or connect to, parsed from text. Also prints sockets' addresses
// like Redis.
//
//   address := host ":" port | "[" ipv6 "]:" port | "unix:" path | "/" path
//   host    := IPv4 address | host name | "*" (every IPv4 address)
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace kvorum::net {

struct Address {
  bool is_unix() const { return !path.empty(); }
  // `host:port`, `[v6]:port`, or the path. parse_address accepts all of them.
  std::string text() const;

  std::string host;
  uint16_t port = 0;
  std::string path;
};

Result<Address> parse_address(std::string_view text);

// For an address that has a port. An IPv6 address keeps its brackets.
std::string_view without_port(std::string_view address);
// The same without the brackets.
std::string_view host_of(std::string_view address);

// By its spelling alone, so nothing is resolved.
inline bool is_loopback_host(std::string_view host) {
  return host.starts_with("127.") || host == "::1" || host == "[::1]" || host == "localhost";
}

// An address in the kernel's format.
struct SocketAddress {
  int family() const { return storage.ss_family; }
  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  // As the structure of its family, such as sockaddr_in.
  template <class Typed>
  Typed as() const {
    Typed typed{};
    std::memcpy(&typed, &storage, sizeof(typed));
    return typed;
  }
  // `ip:port`, `[v6]:port`, or for a unix socket `path:0`.
  std::string text() const;

  sockaddr_storage storage{};
  socklen_t size = 0;
};

// With `numeric`, host names are refused and the call never blocks. Otherwise it may block to
// resolve them.
Result<std::vector<SocketAddress>> resolve(const Address& address, bool numeric);

// The addresses of a connected socket, as in CLIENT LIST. For a unix socket, both ends have the
// path that the server listens on. Empty if the socket is no longer connected.
std::string peer_text(int fd);
std::string local_text(int fd);

struct Endpoints {
  std::string peer;
  std::string local;
  bool peer_is_loopback = false;
  // The names of users that the peer's certificate has, if the port logs clients in by them.
  std::vector<std::string> certified_users = {};
};

// TCP's simultaneous open can connect a socket to itself if its target is an unused local port in
// the range for outgoing connections.
bool is_connected_to_itself(int fd);

// True if the peer is on this machine: a loopback address or a unix socket.
bool peer_is_loopback(int fd);

// The port a socket is bound to; 0 for a unix socket.
uint16_t local_port(int fd);

}  // namespace kvorum::net
