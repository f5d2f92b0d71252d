#include "server/client/loop_notes.h"

#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "server/client/loop_group.h"
#include "server/peer_services.h"

namespace kvorum::server {

namespace {

constexpr std::string_view kLoopNote = "loops";

void post_loop_note(LoopGroup& loops, std::optional<uint32_t> except, raft::NodeId from,
                    LoopTopic topic, std::string text) {
  const auto shared = std::make_shared<const std::string>(std::move(text));
  for (uint32_t number = 0; number < loops.size(); ++number) {
    if (number == except) continue;
    loops.loop(number).post_task([from, topic, shared](ClientLoop& loop) {
      if (topic == LoopTopic::kWaiters) loop.blocked_writes().receive(*shared);
      if (topic == LoopTopic::kRedirects) loop.tracking().redirects().receive(from, *shared);
    });
  }
}

}  // namespace

void send_loop_note(NodeServices& node, raft::NodeId to, LoopTopic topic, std::string text) {
  std::vector<std::string> words{std::string(kLoopNote), std::string(1, static_cast<char>(topic))};
  words.push_back(std::move(text));
  node.peers.send(to, peer::Request{0, std::move(words)});
}

void broadcast_loop_note(NodeServices& node, uint32_t from_loop, LoopTopic topic,
                         std::string text) {
  if (node.state.has_peers.load() && node.state.feature_level.load().has_one_order()) {
    for (const raft::NodeId member : node.peers.reached_members(Audience::kAll)) {
      send_loop_note(node, member, topic, text);
    }
  }
  post_loop_note(node.loops, from_loop, node.identity.node, topic, std::move(text));
}

bool is_loop_note(const std::vector<std::string>& words) {
  return words.size() == 3 && words[0] == kLoopNote && words[1].size() == 1;
}

void pass_loop_note(NodeServices& node, bool serves_clients, raft::NodeId from,
                    std::vector<std::string> words) {
  if (!serves_clients) return;
  const auto topic = static_cast<LoopTopic>(words[1][0]);
  post_loop_note(node.loops, std::nullopt, from, topic, std::move(words[2]));
}

}  // namespace kvorum::server
