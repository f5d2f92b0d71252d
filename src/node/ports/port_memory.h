// PortMemory: the part of the HTTP, Consul or DNS port in server.max_pending_bytes: what its
// connections hold, and the replies that it is building. Create it before the port's loop runs, and
// destroy it when no thread of the node reports memory any more.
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
  // `protocol` is a literal, for the logger.
  PortMemory(NodeServices& node, std::string_view protocol, net::EventLoop& loop,
             net::MemoryHolders& connections);

 private:
  void post(std::function<void()> task) override { mailbox_.post(std::move(task)); }
  std::vector<Holder> holders() const override;
  void close(const Holder& holder) override;
  bool drain() override;
  void check();
  net::MemoryHolders::Budget prepare_claim(size_t bytes);
  void note_refusal(size_t bytes);

  NodeServices& node_;
  const std::string_view protocol_;
  net::MemoryHolders& connections_;
  SettingsView settings_;
  // One relief at a time posts to it, at most once for each connection.
  Mailbox<std::function<void()>> mailbox_;
};

}  // namespace kvorum::server
