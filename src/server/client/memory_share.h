// MemoryShare: one client loop's part in server.max_pending_bytes. Reports to ClientMemory what the
// loop's clients have pending, and closes those that it chooses. Used by the loop's thread only.
#pragma once

#include <cstddef>
#include <vector>

#include "server/client_memory.h"
#include "server/session/loop_context.h"

namespace kvorum::server {

class MemoryShare final : private ClientMemory::Share {
 public:
  explicit MemoryShare(LoopContext& loop) : loop_(loop) { loop.node.client_memory.join(*this); }

  // The session has this many bytes of commands queued by MULTI.
  void count_queued(Session& session, size_t queued);
  // Reports the share if it has changed much, and relieves the memory if there is too much.
  void check();
  // Logs and counts that a client of any port was closed for its memory.
  void note_closed(std::string_view client, size_t bytes);

 private:
  void post(std::function<void()> task) override;
  std::vector<Holder> holders() const override;
  void close(const Holder& holder) override;

  LoopContext& loop_;
  size_t queued_bytes_ = 0;  // by MULTI
};

}  // namespace kvorum::server
