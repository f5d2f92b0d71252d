#include "server/client/messages/publisher.h"

#include <numeric>
#include <utility>

#include "server/client/delivery/subscribers.h"
#include "server/client/loop_group.h"
#include "server/client/messages/message_exchange.h"

namespace kvorum::server {

namespace {

constexpr size_t kUnansweredMessageBytesMax = 128 << 20;
constexpr size_t kUnawaitedMessageBytesMax = 4 << 20;

// Whether the next local command of a running transaction publishes too. Only the last of such a
// series has to wait for the other nodes, because EXEC has one reply.
bool publishes_again(const Session& session) {
  if (!session.running) return false;
  const std::vector<QueuedCommand>& commands = session.running->commands;
  for (size_t i = session.running->next; i < commands.size(); ++i) {
    if (is_local(*commands[i].spec)) return has_flag(*commands[i].spec, command::kFlagPublishes);
  }
  return false;
}

void reply_receivers(const Deferred& deferred, uint64_t all) {
  deferred.reply([all](resp::ReplyWriter& reply) { reply.integer(static_cast<int64_t>(all)); });
}

void reply_before_delivery(ClientContext& client, const ChannelMessage& message,
                           uint64_t elsewhere) {
  const auto count = [channel = std::string(message.channel),
                      shard = message.shard](ClientLoop& loop) {
    const PubSub& pubsub = loop.subscribers().pubsub();
    const auto skip = [](Subscription&) {};
    return shard ? pubsub.publish_shard(channel, skip) : pubsub.publish(channel, skip);
  };
  LoopGroup& loops = client.node().loops;
  if (loops.size() == 1) {
    return client.reply().integer(static_cast<int64_t>(count(client.loop()) + elsewhere));
  }
  loops.gather<size_t>(
      client.loop(), count, [deferred = client.defer(), elsewhere](std::vector<size_t> each) {
        reply_receivers(deferred, std::accumulate(each.begin(), each.end(), elsewhere));
      });
}

}  // namespace

void Publisher::publish(ClientContext& client, Subscribers& subscribers,
                        const ChannelMessage& message, uint64_t elsewhere) {
  MessageExchange& exchange = loop_.node.loops.messages();
  const bool idle = waiting_.empty() && sent_.empty();
  ordered_ = exchange.orders() || (ordered_ && !idle);
  if (idle && loop_.node.loops.size() == 1 && exchange.try_forward(message, ordered_)) {
    const size_t here = subscribers.publish(message.channel, message.text, message.shard);
    return client.reply().integer(static_cast<int64_t>(here + elsewhere));
  }
  if (sent_bytes_ > kUnansweredMessageBytesMax) {
    return client.reply().error(
        "TRYAGAIN too many messages are waiting to be delivered; this one was not published");
  }
  append_message(messages_, message);
  if (ordered_ && sent_bytes_ < kUnawaitedMessageBytesMax && publishes_again(client.session())) {
    waiting_.push_back({std::nullopt, 0});
    reply_before_delivery(client, message, elsewhere);
  } else {
    waiting_.push_back({client.defer(), elsewhere});
  }
  if (messages_.size() >= kFullBundleBytes) send();
}

void Publisher::send() {
  if (waiting_.empty()) return;
  auto publication = std::make_shared<Publication>();
  publication->loop = loop_.number;
  publication->done = [this] { answer(); };
  publication->receivers = std::vector<std::atomic<uint64_t>>(waiting_.size());
  const size_t bytes = messages_.size() + waiting_.size() * sizeof(Waiting);
  sent_bytes_ += bytes;
  sent_.push_back({publication, std::exchange(waiting_, {}), bytes});
  loop_.node.loops.messages().post_bundle(std::exchange(messages_, {}), std::move(publication),
                                          ordered_);
}

void Publisher::answer() {
  while (!sent_.empty() && sent_.front().publication->missing.load() == 0) {
    const Sent sent = std::move(sent_.front());
    sent_.pop_front();
    sent_bytes_ -= sent.bytes;
    for (size_t i = 0; i < sent.waiting.size(); ++i) {
      const Waiting& each = sent.waiting[i];
      const uint64_t all = sent.publication->receivers[i].load() + each.elsewhere;
      if (each.deferred) reply_receivers(*each.deferred, all);
    }
  }
}

}  // namespace kvorum::server
