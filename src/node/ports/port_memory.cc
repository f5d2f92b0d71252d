#include "node/ports/port_memory.h"

#include <fmt/format.h>

#include "base/logger.h"
#include "server/client/loop_group.h"

namespace kvorum::server {

PortMemory::PortMemory(NodeServices& node, std::string_view protocol, net::EventLoop& loop,
                       net::MemoryHolders& connections)
    : node_(node),
      protocol_(protocol),
      connections_(connections),
      settings_(node.settings),
      mailbox_(kUnboundedMailbox, loop.waker()) {
  node.client_memory.join(*this);
  loop.host(*this);
  loop.on_turn_end([this] { check(); });
  connections.on_growth = [this] { check(); };
  connections.prepare_claim = [this](size_t bytes) { return prepare_claim(bytes); };
  connections.on_refusal = [this](size_t bytes) { note_refusal(bytes); };
}

void PortMemory::check() {
  node_.client_memory.report(*this, connections_.held_bytes() + connections_.claimed_bytes(),
                             pending_bytes_max_of(settings_.get()));
}

// A client that does not read must not keep others from getting their replies.
net::MemoryHolders::Budget PortMemory::prepare_claim(size_t bytes) {
  const size_t bytes_max = pending_bytes_max_of(settings_.get());
  while (true) {
    check();
    const size_t used = node_.client_memory.bytes();
    const bool fits = used + bytes <= net::claimable_bytes(bytes_max);
    const auto stalled = fits ? std::nullopt : connections_.stalled_reader();
    if (!stalled) return {bytes_max, used};
    close({.session_id = stalled->id, .bytes = stalled->bytes});
  }
}

std::vector<Holder> PortMemory::holders() const {
  std::vector<Holder> holders;
  for (const auto& [id, bytes, trusted] : connections_.holders()) {
    holders.push_back({id, 0, trusted ? Holder::Kind::kClient : Holder::Kind::kStranger, bytes});
  }
  return holders;
}

// A client loop writes the warning, because the port's thread must not wait for the disk.
void PortMemory::close(const Holder& holder) {
  const std::optional<std::string> address = connections_.evict(holder.session_id);
  if (!address) return;
  node_.loops.loop(0).post_task(
      [name = fmt::format("{} client {}", protocol_, *address),
       bytes = holder.bytes](ClientLoop& loop) { loop.memory().note_closed(name, bytes); });
}

void PortMemory::note_refusal(size_t bytes) {
  node_.loops.loop(0).post_task([protocol = protocol_, bytes](ClientLoop& loop) {
    log_warning(
        "the {} port refuses a reply of at least {} bytes: it does not fit into "
        "server.max_pending_bytes",
        protocol, bytes);
    ++loop.stats().closed_for_memory;
  });
}

bool PortMemory::drain() {
  std::vector<std::function<void()>> tasks;
  if (!mailbox_.drain(tasks)) return false;
  for (const auto& task : tasks) task();
  return true;
}

}  // namespace kvorum::server
