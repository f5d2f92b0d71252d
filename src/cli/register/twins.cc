#include "cli/register/twins.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <utility>

#include "base/sip_hash.h"

namespace kvorum::cli {

namespace {

constexpr int kTwinsMax = 64;

net::Fd twin_socket() {
  return net::Fd(::socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

sockaddr_un twin_address(uint64_t hash, int slot) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  fmt::format("kvorum-register-{:016x}-{}", hash, slot)
      .copy(address.sun_path + 1, sizeof address.sun_path - 1);
  return address;
}

}  // namespace

Twins::Twins(std::string_view identity) : hash_(sip_hash({}, identity)) {}

void Twins::join() {
  if (socket_.valid()) return;
  net::Fd own = twin_socket();
  for (int slot = 0; slot < kTwinsMax; ++slot) {
    const sockaddr_un address = twin_address(hash_, slot);
    if (::bind(own.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
      continue;
    socket_ = std::move(own);
    return;
  }
}

bool Twins::take_handover() {
  char byte = 0;
  return socket_.valid() && ::recv(fd(), &byte, 1, 0) > 0;
}

bool Twins::leave() {
  // Senders fail from now on, so two twins that leave together cannot both rely on the other.
  if (socket_.valid()) ::shutdown(fd(), SHUT_RD);
  const bool taken = take_handover();
  socket_ = net::Fd();
  return taken;
}

bool Twins::hand_over() const {
  const net::Fd sender = twin_socket();
  for (int slot = 0; slot < kTwinsMax; ++slot) {
    const sockaddr_un address = twin_address(hash_, slot);
    const auto* twin = reinterpret_cast<const sockaddr*>(&address);
    if (::sendto(sender.get(), "!", 1, MSG_NOSIGNAL, twin, sizeof address) == 1) return true;
  }
  return false;
}

}  // namespace kvorum::cli
