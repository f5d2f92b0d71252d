#include "node/ports/port_memory.h"

#include <fmt/format.h>

#include "base/logger.h"
#include "net/connection_set.h"
#include "server/client/loop_group.h"

namespace kvorum::server {

PortMemory::PortMemory(NodeServices& node, net::EventLoop& loop)
    : node_(node),
      loop_(loop),
      settings_(node.settings),
      mailbox_(kUnboundedMailbox, loop.waker()) {
  node.client_memory.join(*this);
  loop.host(*this);
  loop.on_turn_end([this] { check(); });
}

void PortMemory::add(std::string_view protocol, net::MemoryHolders& connections) {
  ports_.push_back({protocol, &connections});
  connections.on_growth = [this] { check(); };
  connections.prepare_claim = [this](size_t bytes) { return prepare_claim(bytes); };
  connections.on_refusal = [this, protocol](size_t bytes) { note_refusal(protocol, bytes); };
}

void PortMemory::check() {
  size_t bytes = loop_.connections().held_bytes();
  for (const Port& port : ports_) {
    bytes += port.connections->held_bytes() + port.connections->claimed_bytes();
  }
  node_.client_memory.report(*this, bytes, pending_bytes_max_of(settings_.get()));
}

// A client that does not read must not keep others from getting their replies.
net::MemoryHolders::Budget PortMemory::prepare_claim(size_t bytes) {
  const size_t bytes_max = pending_bytes_max_of(settings_.get());
  while (true) {
    check();
    const size_t used = node_.client_memory.bytes();
    const bool fits = used + bytes <= net::claimable_bytes(bytes_max);
    if (fits || !close_stalled_reader()) return {bytes_max, used};
  }
}

bool PortMemory::close_stalled_reader() {
  for (uint32_t slot = 0; slot < ports_.size(); ++slot) {
    const auto stalled = ports_[slot].connections->stalled_reader();
    if (!stalled) continue;
    close({.session_id = stalled->id, .slot = slot, .bytes = stalled->bytes});
    return true;
  }
  return false;
}

std::vector<Holder> PortMemory::holders() const {
  using enum Holder::Kind;
  std::vector<Holder> holders;
  for (uint32_t slot = 0; slot < ports_.size(); ++slot) {
    for (const auto& [id, bytes, trusted] : ports_[slot].connections->holders()) {
      holders.push_back({id, slot, trusted ? kClient : kStranger, bytes});
    }
  }
  return holders;
}

// A client loop writes the warning, because the port's thread must not wait for the disk.
void PortMemory::close(const Holder& holder) {
  const Port& port = ports_[holder.slot];
  const std::optional<std::string> address = port.connections->evict(holder.session_id);
  if (!address) return;
  node_.loops.loop(0).post_task([name = fmt::format("{} client {}", port.protocol, *address),
                                 bytes = holder.bytes](LoopServices& loop) {
    loop.part<MemoryShare>().note_closed(name, bytes);
  });
}

void PortMemory::note_refusal(std::string_view protocol, size_t bytes) {
  node_.loops.loop(0).post_task([protocol, bytes](LoopServices& loop) {
    log_warning(
        "the {} port refuses a reply of at least {} bytes: it does not fit into "
        "server.max_pending_bytes",
        protocol, bytes);
    ++loop.part<LoopContext>().stats.closed_for_memory;
  });
}

bool PortMemory::drain() {
  std::vector<std::function<void()>> tasks;
  if (!mailbox_.drain(tasks)) return false;
  for (const auto& task : tasks) task();
  return true;
}

}  // namespace kvorum::server
