// ClientMemory: limits what the clients of all ports have pending to server.max_pending_bytes:
// input that is not consumed, commands queued by MULTI, and unsent replies. Each thread that serves
// clients reports its share. The one that finds the total over the limit asks the others how much
// each client holds, and those that choose_holders returns lose their request or are closed.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "config/config.h"
#include "resp/reply_writer.h"

namespace kvorum::server {

struct Holder {
  // A client's memory weighs more before it has authenticated, and less with CLIENT NO-EVICT.
  enum class Kind : uint8_t { kStranger, kClient, kProtected };

  uint64_t session_id = 0;
  uint32_t slot = 0;
  Kind kind = Kind::kClient;
  size_t bytes = 0;
  size_t share = 0;  // set by ClientMemory
};

// Chooses the clients to close so that the others hold at most `bytes_max`, the heaviest first. If
// any must be closed, this frees some more memory, so that the next byte does not exceed the limit
// again.
std::vector<Holder> choose_holders(std::vector<Holder> holders, size_t bytes_max);

// The maximum size of the reply to one read or one transaction. Beyond it, the client gets an
// error, which explains more than a closed connection.
inline size_t reply_bytes_max(const Config& config) {
  return pending_bytes_max_of(config) / 2;
}
inline constexpr std::string_view kReplyTooLong =
    "ERR the reply would take more than half of server.max_pending_bytes: read less at once";
// If the reply, which begins at `begin` in the writer's buffer, is incomplete, puts kReplyTooLong
// in its place.
void refuse_if_too_long(resp::ReplyWriter& reply, size_t begin);
inline constexpr std::string_view kRequestDropped =
    "ERR the request does not fit into server.max_pending_bytes, which all clients share, so "
    "nothing was done: send less at once, or raise the limit";

class ClientMemory {
 public:
  // The clients of one thread. Only post() is called by other threads.
  class Share {
   public:
    virtual ~Share() = default;
    virtual void post(std::function<void()> task) = 0;
    virtual std::vector<Holder> holders() const = 0;
    virtual void close(const Holder& holder) = 0;

   private:
    friend class ClientMemory;
    std::atomic<size_t> reported_{0};
  };

  // Before any thread reports. The share must live until none reports any more.
  void join(Share& share) { shares_.push_back(&share); }
  // On the share's thread; cheap unless `held` has changed much. It may close clients.
  void report(Share& share, size_t held, size_t bytes_max);
  // The sum of the latest reports.
  size_t bytes() const { return bytes_.load(); }

 private:
  struct Relief;
  void relieve(Share& asker, size_t bytes_max);
  void answer(Relief& relief, size_t number);

  std::vector<Share*> shares_;
  std::atomic<size_t> bytes_{0};
  // Reports over the limit since the current relief began; 0 if there is none.
  std::atomic<uint64_t> alarms_{0};
};

}  // namespace kvorum::server
