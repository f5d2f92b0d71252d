// Publisher: takes the PUBLISH commands of one client loop. It answers at once if no other thread
// or node has to be waited for. Otherwise it bundles the messages of a turn, and answers them in
// their order. Used by the loop's thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/channel/bundle.h"
#include "server/client/client_context.h"
#include "server/session/loop_context.h"

namespace kvorum::server {

class Subscribers;
struct Publication;

// Why nothing can be published on a channel; empty if it can.
std::string_view channel_refusal(std::string_view channel, const Config& config);

class Publisher {
 public:
  explicit Publisher(const LoopContext& loop) : loop_(loop) {}

  // `elsewhere` is the number of receivers on other nodes. `client` is null if it has left.
  void publish(ClientContext* client, Subscribers& subscribers, const ChannelMessage& message,
               uint64_t elsewhere);
  // Call this at the end of every turn.
  void send();

 private:
  struct Waiting {
    std::optional<Responder> responder;  // nothing: the client has left
    uint64_t elsewhere = 0;
  };
  struct Sent {
    std::shared_ptr<Publication> publication;
    std::vector<Waiting> waiting;
    size_t bytes = 0;
  };

  void answer();

  const LoopContext& loop_;
  bool ordered_ = false;  // see MessageExchange::orders(); stays set while anybody waits
  std::string messages_;
  std::vector<Waiting> waiting_;  // one for each of `messages_`
  std::deque<Sent> sent_;
  size_t sent_bytes_ = 0;
};

}  // namespace kvorum::server
