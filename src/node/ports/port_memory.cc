#include "node/ports/port_memory.h"

#include <fmt/format.h>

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
}

void PortMemory::check() {
  node_.client_memory.report(*this, connections_.held_bytes(),
                             pending_bytes_max_of(settings_.get()));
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

bool PortMemory::drain() {
  std::vector<std::function<void()>> tasks;
  if (!mailbox_.drain(tasks)) return false;
  for (const auto& task : tasks) task();
  return true;
}

}  // namespace kvorum::server
