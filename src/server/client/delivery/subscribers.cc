#include "server/client/delivery/subscribers.h"

#include <algorithm>

#include "net/common_bytes.h"
#include "resp/reply_writer.h"

namespace kvorum::server {

namespace {

// How much history is read in one turn for those that are behind.
constexpr size_t kCatchUpBytes = 256 << 10;

// All of a message but its text.
void write_message_head(const Subscription& subscription, std::string_view channel,
                        std::string& out) {
  resp::ReplyWriter writer(out, subscription.session->protocol);
  switch (subscription.kind) {
    case SubscriptionKind::kPattern:
      writer.push(4);
      writer.bulk("pmessage");
      writer.bulk(subscription.name);
      break;
    case SubscriptionKind::kChannel:
      writer.push(3);
      writer.bulk("message");
      break;
    case SubscriptionKind::kShardChannel:
      writer.push(3);
      writer.bulk("smessage");
      break;
  }
  writer.bulk(channel);
}

}  // namespace

void Subscribers::subscribe(Subscription& subscription) {
  Session& session = *subscription.session;
  if (session.subscriptions.bytes == 0) ++sessions_;
  session.subscriptions.bytes += cost_of(subscription.name);
  session.subscriptions.compared_patterns += is_compared(subscription) ? 1 : 0;
  if (session.port->hears_announcements) return announcements_.subscribe(subscription);
  subscription.since = loop_.node.clock.monotonic();
  if (subscription.from_now) {
    feed_.watch_from_now(subscription, [this] {
      update_listening();
      return reader_.view().applied_state().history.last;
    });
  } else if (subscription.watch) {
    // First, so that whatever is not in the view comes live, or leaves a gap that is noticed.
    feed_.watch(subscription);
  } else {
    pubsub().subscribe(subscription);
    count_(subscription, true, output_.of(session));
  }
  update_listening();
  // The feed may still have to pass older changes.
  if (!subscription.watch) {
    subscription.after = last_change_of(loop_.node.state.revision.load());
  }
}

void Subscribers::unsubscribe(Subscription& subscription) {
  Session& session = *subscription.session;
  session.subscriptions.bytes -= cost_of(subscription.name);
  if (session.subscriptions.bytes == 0) --sessions_;
  session.subscriptions.compared_patterns -= is_compared(subscription) ? 1 : 0;
  if (session.port->hears_announcements) return announcements_.unsubscribe(subscription);
  if (subscription.watch) {
    feed_.unwatch(subscription);
  } else {
    pubsub().unsubscribe(subscription);
    count_(subscription, false, output_.of(session));
  }
  update_listening();
}

void Subscribers::unsubscribe_all(Session& session) {
  for (auto* subscriptions : {&session.subscriptions.channels, &session.subscriptions.patterns,
                              &session.subscriptions.shard_channels}) {
    for (auto& [name, subscription] : *subscriptions) unsubscribe(subscription);
    subscriptions->clear();
  }
}

void Subscribers::need_changes(ChangeReader reader, bool needs) {
  needs_changes_[static_cast<size_t>(reader)] = needs;
  update_listening();
}

void Subscribers::need_key(std::string_view key, bool needs) {
  command::KeyInterest& interest = loop_.node.state.interest;
  needs ? interest.add_key(key) : interest.remove_key(key);
  needs ? ++awaited_keys_ : --awaited_keys_;
  update_listening();
}

void Subscribers::update_listening() {
  const bool notifies =
      pubsub().notified() > 0 && loop_.config().watch.notify_keyspace_events.active();
  const bool to_all = notifies || std::ranges::any_of(needs_changes_, std::identity());
  command::KeyInterest& interest = loop_.node.state.interest;
  if (std::exchange(listens_to_all_, to_all) != to_all) {
    to_all ? interest.add_all_names() : interest.remove_all_names();
  }
  const bool values = needs_changes_[static_cast<size_t>(ChangeReader::kStreams)];
  if (std::exchange(needs_all_values_, values) != values) {
    values ? interest.add_all() : interest.remove_all();
  }
  const bool wanted = to_all || pubsub().watches() + awaited_keys_ > 0;
  if (listening_.exchange(wanted) == wanted) return;
  if (wanted) {
    feed_.start(reader_.view());
  } else {
    feed_.stop();
  }
}

void Subscribers::live(const replica::LiveEvents& events) {
  feed_.live(events);
  state_views_.feed_moved();
}

// A slice in every turn: clients and live changes are served between.
void Subscribers::catch_up() {
  if (feed_.lags() || feed_.lacks_states()) {
    storage::View& view = reader_.view();
    if (feed_.lags()) read_history(view);
    if (feed_.lacks_states()) state_views_.finish_turn(view, reader_.reader());
    if (feed_.lags()) loop_.events.look_again();
  }
  if (!feed_.lacks_states()) state_views_.release();
}

void Subscribers::read_history(storage::View& view) {
  feed_.catch_up(view, reader_.reader(), kCatchUpBytes,
                 present_of(loop_.config(), reader_.now(loop_.now())));
}

size_t Subscribers::publish(std::string_view channel, std::string_view message, bool shard,
                            Monotonic published_by) {
  size_t receivers = 0;
  auto deliver = [&](Subscription& subscription) {
    if (published_by < subscription.since) return;
    ++receivers;
    send(subscription, channel, message);
  };
  // By reference, so that the std::function needs no allocation.
  const PubSub::Deliver visit = std::cref(deliver);
  shard ? pubsub().publish_shard(channel, visit) : pubsub().publish(channel, visit);
  return receivers;
}

void Subscribers::run_in_order(const Delivery& delivery, bool after_input) {
  if (held_.empty() && !after_input) return delivery(*this);
  held_.emplace_back(delivery, loop_.now());
}

void Subscribers::run_held() {
  for (; !held_.empty() && held_.front().second != loop_.now(); held_.pop_front()) {
    held_.front().first(*this);
  }
  if (!held_.empty()) loop_.events.look_again();
}

void Subscribers::announce(std::string_view channel, std::string_view message) {
  announcements_.publish(channel, [&](Subscription& each) { send(each, channel, message); });
}

void Subscribers::send(const Subscription& subscription, std::string_view channel,
                       std::string_view message) {
  Session& session = *subscription.session;
  if (session.closing) return;
  net::Connection& connection = *session.connection;
  if (message.size() < net::CommonBytes::kBytesMin) {
    write_message(subscription, channel, message, connection.out());
  } else {
    std::string& out = connection.out();
    write_message_head(subscription, channel, out);
    out.append(fmt::format("${}\r\n", message.size()));
    connection.send_common(message);
    connection.out().append("\r\n");
  }
  output_.check_message(session);
}

void write_message(const Subscription& subscription, std::string_view channel,
                   std::string_view message, std::string& out) {
  write_message_head(subscription, channel, out);
  resp::ReplyWriter(out, subscription.session->protocol).bulk(message);
}

}  // namespace kvorum::server
