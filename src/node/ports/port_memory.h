// PortMemory: the part that the HTTP, Consul, DNS or etcd ports of one event loop have in
// server.max_pending_bytes: what their connections hold, and the replies that they are building.
// Create it before the loop runs, and destroy it when no thread of the node reports memory any
// more.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "base/mailbox.h"
#include "config/runtime_settings.h"
#include "net/event_loop.h"
#include "net/memory_holders.h"
#include "server/client_memory.h"

namespace kvorum::server {

struct NodeServices;

class PortMemory final : private ClientMemory::Share, private Stage {
 public:
  PortMemory(NodeServices& node, net::EventLoop& loop);

  // Before the loop runs. `protocol` is a literal, for the logger.
  void add(std::string_view protocol, net::MemoryHolders& connections);

 private:
  struct Port {
    std::string_view protocol;
    net::MemoryHolders* connections;
  };

  void post(std::function<void()> task) override { mailbox_.post(std::move(task)); }
  std::vector<Holder> holders() const override;
  void close(const Holder& holder) override;
  bool drain() override;
  void check();
  net::MemoryHolders::Budget prepare_claim(size_t bytes);
  bool close_stalled_reader();
  void note_refusal(std::string_view protocol, size_t bytes);

  NodeServices& node_;
  net::EventLoop& loop_;
  std::vector<Port> ports_;  // by Holder::slot
  SettingsView settings_;
  // One relief at a time posts to it, at most once for each connection.
  Mailbox<std::function<void()>> mailbox_;
};

}  // namespace kvorum::server
