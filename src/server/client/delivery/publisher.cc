#include "server/client/delivery/publisher.h"

#include <utility>

#include "server/client/delivery/message_exchange.h"
#include "server/client/delivery/subscribers.h"
#include "server/client/loops.h"
#include "server/watch/watch_channel.h"

namespace kvorum::server {

namespace {

constexpr size_t kUnansweredMessageBytesMax = 128 << 20;

}  // namespace

std::string_view channel_refusal(std::string_view channel, const Config& config) {
  if (is_watch_channel(channel)) {
    return "ERR channels that begin with __watch__: or __watch__@ carry changes of keys alone";
  }
  // Patterns are compared with the whole name.
  if (channel.size() <= config.storage.max_key_bytes) return {};
  return "ERR the channel's name is too long (storage.max_key_bytes)";
}

void Publisher::publish(ClientContext* client, Subscribers& subscribers,
                        const ChannelMessage& message, uint64_t elsewhere) {
  MessageExchange& exchange = loop_.loops.messages();
  const bool idle = waiting_.empty() && sent_.empty();
  ordered_ = exchange.orders() || (ordered_ && !idle);
  if (idle && loop_.loops.size() == 1 && exchange.try_forward(message, ordered_)) {
    const size_t here = subscribers.publish(message.channel, message.text, message.shard);
    if (client != nullptr) client->reply().integer(static_cast<int64_t>(here + elsewhere));
    return;
  }
  if (sent_bytes_ > kUnansweredMessageBytesMax) {
    if (client == nullptr) return;
    return client->reply().error(
        "TRYAGAIN too many messages are waiting to be delivered; this one was not published");
  }
  append_message(messages_, message);
  waiting_.push_back(
      {client != nullptr ? std::optional(client->reply_later()) : std::nullopt, elsewhere});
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
  loop_.loops.messages().post_bundle(std::exchange(messages_, {}), std::move(publication),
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
      if (each.responder) each.responder->integer(static_cast<int64_t>(all));
    }
  }
}

}  // namespace kvorum::server
