// Loop notes: what a part of a client loop tells its counterparts on other loops and members,
// without the log and without an answer. A note to a member reaches all of its loops, or is lost.
// Members send them from feature level kOneOrder on. Any thread.
//
//   "loops" topic:u8 text
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "raft/types.h"

namespace kvorum::server {

struct NodeServices;

enum class LoopTopic : char { kWaiters = 'w', kRedirects = 'r' };

// A longer note takes the bulk connection, so later notes may overtake it.
inline constexpr size_t kOrderedNoteBytesMax = 64 << 10;

void send_loop_note(NodeServices& node, raft::NodeId to, LoopTopic topic, std::string text);
// To every loop of the cluster but the sender.
void broadcast_loop_note(NodeServices& node, uint32_t from_loop, LoopTopic topic, std::string text);

bool is_loop_note(const std::vector<std::string>& words);
void pass_loop_note(NodeServices& node, bool serves_clients, raft::NodeId from,
                    std::vector<std::string> words);

}  // namespace kvorum::server
