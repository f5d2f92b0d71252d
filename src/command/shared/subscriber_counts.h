// How many subscribers each channel and pattern has, in the replicated state, so that a script gets
// the same numbers on every node. Each client loop with subscribers is a reporter, and logs its own
// counts with these commands. Clients cannot send them.
//
//   REPORTER ADD|REMOVE reporter             both forget what it has reported
//   REPORTCOUNTS reporter (topic count)*     0 if there is no such reporter, otherwise 1
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "command/spec.h"
#include "raft/types.h"
#include "storage/store/store.h"

namespace kvorum::command {

// A topic is what a client subscribes to: one of these letters, and a name.
enum class TopicKind : char { kChannel = 'c', kPattern = 'p', kShardChannel = 's' };
inline std::string topic_of(TopicKind kind, std::string_view name) {
  return std::string(1, static_cast<char>(kind)).append(name);
}
constexpr TopicKind channel_kind(bool shard) {
  return shard ? TopicKind::kShardChannel : TopicKind::kChannel;
}

struct Reporter {
  raft::NodeId node;
  uint64_t run = 0;  // random for each start of the node
  uint32_t loop = 0;

  bool operator==(const Reporter&) const = default;
  std::string encoded() const;
};
std::vector<Reporter> read_reporters(storage::View& view);

// Chooses the nodes whose subscribers count.
using CountedNode = FunctionRef<bool(raft::NodeId)>;

// The subscribers of exactly this topic.
uint64_t count_subscribers(Keyspace& keys, std::string_view topic, CountedNode counted);
// The subscriptions that a message on this channel reaches. Spends steps on patterns.
uint64_t count_receivers(Keyspace& keys, std::string_view channel, bool shard, CountedNode counted);
// The names with subscribers that match a glob. Spends steps.
std::vector<std::string> subscribed_names(Keyspace& keys, TopicKind kind, std::string_view pattern);

std::span<const CommandSpec> subscriber_count_commands();

}  // namespace kvorum::command
