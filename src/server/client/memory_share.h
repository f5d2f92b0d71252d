// MemoryShare: one client loop's part in server.max_pending_bytes. Reports to ClientMemory what the
// loop's clients have pending, and relieves those that it chooses. A client whose memory is mostly
// a request loses that request and gets an error; others are closed. Used by the loop's thread
// only.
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
  // The session's request is incomplete. Drops it, and returns true, if it can never fit.
  bool drop_if_hopeless(Session& session);
  // The session has just got the reply to a write, which may be all that is left of a value. If it
  // is longer than a read's, it does not count, so that it arrives. Except for the loop's latest
  // one, that ends if the client reads nothing for server.request_timeout_ms.
  void note_write_reply(const Session& session, size_t bytes) {
    if (bytes >= kExemptBytesMin) [[unlikely]]
      exempt(session, bytes);
  }
  // Logs and counts that a client of any port was closed for its memory.
  void note_closed(std::string_view client, size_t bytes);

 private:
  static constexpr size_t kExemptBytesMin = 1 << 20;
  struct Exemption {
    SessionReference session;
    size_t bytes = 0;   // of the reply, at most `unsent`
    size_t unsent = 0;  // of all its output
    Monotonic read_at;
  };

  void post(std::function<void()> task) override;
  std::vector<Holder> holders() const override;
  void close(const Holder& holder) override;
  bool drop_request(Session& session);
  void exempt(const Session& session, size_t bytes);
  size_t update_exemptions();

  LoopContext& loop_;
  size_t queued_bytes_ = 0;  // by MULTI
  std::vector<Exemption> exemptions_;
};

}  // namespace kvorum::server
