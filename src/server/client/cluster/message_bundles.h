// MessageBundles: sends what the clients of a loop publish in one turn to the other members as one
// message, on a channel that no client can publish on. Used by the loop's thread only.
//
//   bundle = (shard:u8 channel:bytes text:bytes)*
#pragma once

#include <string>
#include <string_view>

namespace kvorum::server {

class Subscribers;
struct LoopContext;

inline constexpr std::string_view kBundleChannel = "__watch__:bundle";
void deliver_bundle(Subscribers& subscribers, std::string_view bundle);

class MessageBundles {
 public:
  explicit MessageBundles(const LoopContext& loop) : loop_(loop) {}

  void add(std::string_view channel, std::string_view text, bool shard);
  // Call this at the end of every turn, before the replies are sent.
  void send();

 private:
  const LoopContext& loop_;
  std::string bundle_;
};

}  // namespace kvorum::server
