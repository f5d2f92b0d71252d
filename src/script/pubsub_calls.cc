#include "script/pubsub_calls.h"

#include <string>
#include <vector>

#include "base/feature_level.h"
#include "command/families.h"
#include "command/shared/subscriber_counts.h"

namespace kvorum::script {
namespace {

using command::Args;
using command::Keyspace;
using resp::ReplyWriter;

constexpr auto kEveryNode = [](raft::NodeId) { return true; };

template <bool kShard>
void call_publish(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (command::is_watch_channel(args[1])) {
    return reply.error(
        "ERR channels that begin with __watch__: or __watch__@ carry changes of keys alone");
  }
  if (args[1].size() > keys.work_limits().key_bytes_max) {
    return reply.error("ERR the channel's name is too long (storage.max_key_bytes)");
  }
  keys.publish({std::string(args[1]), std::string(args[2]), kShard});
  if (!keys.feature_level().has_one_server()) return reply.integer(0);
  reply.integer(static_cast<int64_t>(command::count_receivers(keys, args[1], kShard, kEveryNode)));
}

template <bool kShard>
void call_channels(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::vector<std::string> names = command::subscribed_names(
      keys, command::channel_kind(kShard), args.size() > 2 ? args[2] : "*");
  reply.array(names.size());
  for (const std::string& name : names) reply.bulk(name);
}

template <bool kShard>
void call_numsub(Keyspace& keys, Args args, ReplyWriter& reply) {
  reply.array(2 * (args.size() - 2));
  for (const std::string_view channel : args.subspan(2)) {
    const std::string topic = command::topic_of(command::channel_kind(kShard), channel);
    reply.bulk(channel);
    reply.integer(static_cast<int64_t>(command::count_subscribers(keys, topic, kEveryNode)));
  }
}

void call_numpat(Keyspace& keys, Args /*args*/, ReplyWriter& reply) {
  const size_t patterns = command::subscribed_names(keys, command::TopicKind::kPattern, "*").size();
  reply.integer(static_cast<int64_t>(patterns));
}

constexpr command::CommandSpec publishing_row(std::string_view name, command::Write write) {
  return {.name = name,
          .arity = 3,
          .flags = command::kFlagFast | command::kFlagPubSub | command::kFlagPublishes,
          .handler = write};
}

constexpr command::CommandSpec logged_row(std::string_view name, command::Write write) {
  command::CommandSpec row = publishing_row(name, write);
  row.flags |= command::kFlagOnlyInLog;
  row.level = kLoggedMessages;
  return row;
}

constexpr command::CommandSpec kLoggedMessageRows[] = {
    logged_row("logpublish", {call_publish<false>}),
    logged_row("logspublish", {call_publish<true>}),
};

constexpr command::CommandSpec counting_row(std::string_view name, int arity, command::Read read) {
  return {.name = name,
          .arity = arity,
          .flags = command::kFlagPubSub,
          .handler = read,
          .level = kOneServer};
}

constexpr command::CommandSpec kPubSubCallRows[] = {
    publishing_row("publish", {call_publish<false>}),
    publishing_row("spublish", {call_publish<true>}),
    {.name = "pubsub", .arity = -2, .handler = command::Container{}, .level = kOneServer},
    counting_row("pubsub|channels", -2, {call_channels<false>}),
    counting_row("pubsub|shardchannels", -2, {call_channels<true>}),
    counting_row("pubsub|numsub", -2, {call_numsub<false>}),
    counting_row("pubsub|shardnumsub", -2, {call_numsub<true>}),
    counting_row("pubsub|numpat", 2, {call_numpat}),
};

}  // namespace

std::span<const command::CommandSpec> pubsub_calls() {
  return kPubSubCallRows;
}

std::span<const command::CommandSpec> logged_message_commands() {
  return kLoggedMessageRows;
}

}  // namespace kvorum::script
