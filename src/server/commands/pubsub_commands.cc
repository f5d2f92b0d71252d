// SUBSCRIBE, PSUBSCRIBE, SSUBSCRIBE and their opposites, PUBLISH, SPUBLISH, PUBSUB.

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/parse_number.h"
#include "net/connection.h"
#include "server/client/client_context.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/delivery/subscribers.h"
#include "server/commands/command_rows.h"
#include "server/commands/shared_steps.h"
#include "server/node_services.h"
#include "server/reads/local_reader.h"
#include "server/watch/history_scan.h"
#include "server/watch/state_transfer.h"
#include "server/watch/watch_channel.h"
#include "state/database.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;
using Names = std::set<std::string, std::less<>>;

struct Words {
  std::string_view subscribed;
  std::string_view unsubscribed;
};

Words words(SubscriptionKind kind) {
  switch (kind) {
    case SubscriptionKind::kPattern:
      return {"psubscribe", "punsubscribe"};
    case SubscriptionKind::kShardChannel:
      return {"ssubscribe", "sunsubscribe"};
    case SubscriptionKind::kChannel:
      break;
  }
  return {"subscribe", "unsubscribe"};
}

SessionSubscriptions::ByName& subscriptions_of(Session& session, SubscriptionKind kind) {
  switch (kind) {
    case SubscriptionKind::kPattern:
      return session.subscriptions.patterns;
    case SubscriptionKind::kShardChannel:
      return session.subscriptions.shard_channels;
    case SubscriptionKind::kChannel:
      break;
  }
  return session.subscriptions.channels;
}

// The number of subscriptions that a confirmation reports.
size_t count_of(const Session& session, SubscriptionKind kind) {
  return kind == SubscriptionKind::kShardChannel ? session.subscriptions.shard_channels.size()
                                                 : session.subscriptions.count();
}

void confirm(ClientContext& client, std::string_view word, const std::string* name,
             SubscriptionKind kind) {
  Session& session = client.session();
  // As in Redis, a confirmation is a message, so CLIENT REPLY OFF does not suppress it.
  resp::ReplyWriter reply(client.output(), session.protocol);
  reply.push(3);
  reply.bulk(word);
  if (name != nullptr) {
    reply.bulk(*name);
  } else {
    reply.null();
  }
  reply.integer(static_cast<int64_t>(count_of(session, kind)));
}

// Where a watch `@now` begins. In a transaction that only reads, it gets all changes after those
// that the transaction has read, even if more have been applied since.
EventId now_for(const Session& session, EventId newest) {
  const std::optional<RunningTransaction>& running = session.running;
  const bool has_read =
      running && running->write == WriteReference() && !running->data_seen.empty();
  return has_read ? std::min(newest, running->data_seen.back()) : newest;
}

// Fills in the fields that a watch needs. False if it was refused with an error.
bool fill_watch(ClientContext& client, Subscription& subscription) {
  Result<WatchChannel> channel = parse_watch_channel(subscription.name);
  if (!channel) {
    client.reply().error("ERR " + channel.error().message);
    return false;
  }
  if (!client.config().watch.enabled) {
    client.reply().error("ERR watches are switched off here (watch.enabled)");
    return false;
  }
  const bool selects = subscription.kind == SubscriptionKind::kPattern;
  if (selects && !check_selection(client, channel->target)) return false;
  if (client.session().login.listing == LoginState::Listing::kOutdated && !channel->with_state) {
    client.session().login.listing = LoginState::Listing::kNone;
    client.reply().error("TRYAGAIN the user's permissions have changed; repeat FETCHALL");
    return false;
  }
  storage::View& view = client.loop().part<LocalReader>().view();
  const storage::HistoryState& history = view.applied_state().history;
  if (channel->after && *channel->after < history_floor(view, client.session().database)) {
    client.reply().error(compacted_error(view, client.session().database));
    return false;
  }
  subscription.watch = true;
  subscription.marked = channel->marked;
  subscription.target = command::qualify(client.session().database, channel->target);
  subscription.marked_first = channel->marked && !channel->after && !channel->with_state;
  subscription.from_now = channel->with_state || (!channel->after && !client.session().running);
  subscription.after = channel->after.value_or(now_for(client.session(), history.last));
  return true;
}

// Why the connection may not have these subscriptions in addition; empty if it may.
std::string_view refusal(ClientContext& client, const std::vector<Subscription>& wanted) {
  const Session& session = client.session();
  size_t bytes = session.subscriptions.bytes;
  size_t compared = session.subscriptions.compared_patterns;
  for (const Subscription& subscription : wanted) {
    bytes += cost_of(subscription.name);
    compared += is_compared(subscription) ? 1 : 0;
  }
  if (bytes > session.port->subscription_bytes_max) return session.port->too_many_subscriptions;
  // What was allowed before remains allowed after the limits were lowered.
  const Config::Server& limits = client.config().server;
  if (bytes > std::max<size_t>(limits.max_subscription_bytes, session.subscriptions.bytes)) {
    return "ERR too many subscriptions on one connection (server.max_subscription_bytes)";
  }
  if (compared >
      std::max<size_t>(limits.max_compared_patterns, session.subscriptions.compared_patterns)) {
    return "ERR too many patterns on one connection with more than a * at their end "
           "(server.max_compared_patterns)";
  }
  return {};
}

template <SubscriptionKind kKind>
void subscribe(ClientContext& client, Args args) {
  Session& session = client.session();
  if (kKind == SubscriptionKind::kShardChannel && session.running) {
    return client.reply().error("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client");
  }
  // Only the new ones are kept, and only until they are certain to be refused.
  std::vector<Subscription> wanted;
  size_t bytes = 0;
  for (std::string_view arg : args.subspan(1)) {
    if (bytes > client.config().server.max_subscription_bytes + session.subscriptions.bytes) break;
    Subscription subscription;
    subscription.session = &session;
    subscription.kind = kKind;
    subscription.name = arg;
    // If one name is refused, the whole command is.
    const bool watch = kKind != SubscriptionKind::kShardChannel && is_watch_channel(arg) &&
                       session.port->serves_data();
    if (watch && !fill_watch(client, subscription)) return;
    if (subscriptions_of(session, kKind).contains(subscription.name)) continue;
    bytes += cost_of(arg);
    wanted.push_back(std::move(subscription));
  }
  const std::string_view refused = refusal(client, wanted);
  if (!refused.empty()) return client.reply().error(refused);
  auto next = wanted.begin();
  for (std::string_view arg : args.subspan(1)) {
    const std::string name(arg);
    if (next != wanted.end() && next->name == name) {
      auto [kept, is_new] = subscriptions_of(session, kKind).emplace(name, std::move(*next++));
      Subscription& added = kept->second;
      if (is_new && added.watch && is_state_channel(name)) {
        added.state = std::make_shared<StateTransfer>(added);
      }
      if (is_new) client.loop().part<Subscribers>().subscribe(added);
    }
    confirm(client, words(kKind).subscribed, &name, kKind);
  }
}

void drop(ClientContext& client, SubscriptionKind kind, const std::string& name) {
  SessionSubscriptions::ByName& subscriptions = subscriptions_of(client.session(), kind);
  if (auto found = subscriptions.find(name); found != subscriptions.end()) {
    client.loop().part<Subscribers>().unsubscribe(found->second);
    subscriptions.erase(found);
  }
  confirm(client, words(kind).unsubscribed, &name, kind);
}

template <SubscriptionKind kKind>
void unsubscribe(ClientContext& client, Args args) {
  if (args.size() > 1) {
    for (std::string_view arg : args.subspan(1)) drop(client, kKind, std::string(arg));
    return;
  }
  std::vector<std::string> all;
  for (const auto& [name, subscription] : subscriptions_of(client.session(), kKind)) {
    all.push_back(name);
  }
  for (const std::string& name : all) drop(client, kKind, name);
  if (all.empty()) confirm(client, words(kKind).unsubscribed, nullptr, kKind);
}

template <bool kShard>
void publish(ClientContext& client, Args args) {
  const std::string_view refused = channel_refusal(args[1], client.config());
  if (!refused.empty()) return client.reply().error(refused);
  size_t elsewhere = 0;
  if (client.node().state.has_peers.load(std::memory_order_relaxed)) {
    // First, so that whoever is counted had subscribed before the message arrives.
    elsewhere = client.loop().part<ClusterShare>().receivers_elsewhere(args[1], kShard);
  }
  client.loop().part<ClusterShare>().publisher().publish(&client, client.loop().part<Subscribers>(),
                                                         {args[1], args[2], kShard}, elsewhere);
}

template <bool kShard>
void pubsub_channels(ClientContext& client, Args args) {
  // The name of a watch contains that of a key.
  const bool with_watches = client.session().account->readable.all();
  const std::string pattern(args.size() > 2 ? args[2] : "");
  auto finish = [responder = client.reply_later(), with_watches](QueryWords names) {
    if (!with_watches) std::erase_if(names, is_watch_channel);
    responder.reply([all = Names(names.begin(), names.end())](resp::ReplyWriter& reply) {
      reply.array(all.size());
      for (const std::string& name : all) reply.bulk(name);
    });
  };
  client.loop().part<ClusterShare>().scatter_gather().ask_all(
      client.session(), {query::kChannels, kShard ? "1" : "0", pattern}, finish);
}

template <bool kShard>
void pubsub_numsub(ClientContext& client, Args args) {
  // Shared, because the query copies its callback.
  const auto channels =
      std::make_shared<const std::vector<std::string>>(args.begin() + 2, args.end());
  const std::set<std::string_view> distinct(args.begin() + 2, args.end());
  QueryWords question{query::kSubscribers, kShard ? "1" : "0"};
  for (const std::string_view channel : distinct) question.emplace_back(channel);
  client.loop().part<ClusterShare>().scatter_gather().ask_all(
      client.session(), question,
      [responder = client.reply_later(), channels](const QueryWords& answers) {
        std::map<std::string_view, int64_t> counts;
        for (size_t i = 0; i + 1 < answers.size(); i += 2) {
          counts[answers[i]] += parse_number<uint32_t>(answers[i + 1]).value_or(0);
        }
        responder.reply([&](resp::ReplyWriter& reply) {
          reply.array(2 * channels->size());  // in RESP3 too, as in Redis
          for (const std::string& channel : *channels) {
            reply.bulk(channel);
            reply.integer(counts[channel]);
          }
        });
      });
}

void pubsub_numpat(ClientContext& client, Args) {
  client.loop().part<ClusterShare>().scatter_gather().ask_all(
      client.session(), {query::kPatterns},
      [responder = client.reply_later()](const QueryWords& names) {
        responder.integer(std::ssize(Names(names.begin(), names.end())));
      });
}

constexpr std::string_view kPubSubHelp[] = {
    "PUBSUB <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "CHANNELS [<pattern>]",
    "    Return the currently active channels matching a <pattern> (default: '*').",
    "NUMPAT",
    "    Return number of subscriptions to patterns.",
    "NUMSUB [<channel> ...]",
    "    Return the number of subscribers for the specified channels, excluding",
    "    pattern subscriptions(default: no channels).",
    "SHARDCHANNELS [<pattern>]",
    "    Return the currently active shard level channels matching a <pattern> (default: '*').",
    "SHARDNUMSUB [<shardchannel> ...]",
    "    Return the number of subscribers for the specified shard level channel(s)",
    "HELP",
    "    Print this help.",
};

constexpr LocalFamily kPubSub = LocalFamily{"pubsub", "@pubsub @slow",
                                            command::kFlagPubSub | command::kFlagNoScript |
                                                kLoadingStale | command::kFlagNeedsConnection}
                                    .while_subscribed();
constexpr LocalFamily kUnsubscribing = kPubSub.as(command::Role::kUnsubscribe);

constexpr LocalFamily kCounts{"pubsub", "@pubsub @slow", command::kFlagPubSub | kLoadingStale};

constexpr LocalFamily kPublish{
    "pubsub", "@pubsub @fast",
    command::kFlagPubSub | command::kFlagFast | kLoadingStale | command::kFlagPublishes};

constexpr CommandSpec kPubSubRows[] = {
    local_row(kPubSub.as(command::Role::kSubscribe), "subscribe", -2, "2.0.0",
              "O(N) where N is the number of channels to subscribe to.",
              "Listen for messages published to the given channels", "channel [channel ...]",
              subscribe<SubscriptionKind::kChannel>),
    local_row(kUnsubscribing, "unsubscribe", -1, "2.0.0",
              "O(N) where N is the number of channels to unsubscribe.",
              "Stop listening for messages posted to the given channels", "[channel [channel ...]]",
              unsubscribe<SubscriptionKind::kChannel>),
    local_row(kPubSub.as(command::Role::kPatternSubscribe), "psubscribe", -2, "2.0.0",
              "O(N) where N is the number of patterns to subscribe to.",
              "Listen for messages published to channels matching the given patterns",
              "pattern [pattern ...]", subscribe<SubscriptionKind::kPattern>),
    local_row(kUnsubscribing, "punsubscribe", -1, "2.0.0",
              "O(N) where N is the number of patterns to unsubscribe.",
              "Stop listening for messages posted to channels matching the given patterns",
              "[pattern [pattern ...]]", unsubscribe<SubscriptionKind::kPattern>),
    local_row(kPubSub.as(command::Role::kShardSubscribe), "ssubscribe", -2, "7.0.0",
              "O(N) where N is the number of shard channels to subscribe to.",
              "Listen for messages published to the given shard channels",
              "shardchannel [shardchannel ...]", subscribe<SubscriptionKind::kShardChannel>),
    local_row(kUnsubscribing, "sunsubscribe", -1, "7.0.0",
              "O(N) where N is the number of shard channels to unsubscribe.",
              "Stop listening for messages posted to the given shard channels",
              "[shardchannel [shardchannel ...]]", unsubscribe<SubscriptionKind::kShardChannel>),
    local_row(kPublish, "publish", 3, "2.0.0",
              "O(N+M) with N subscribers of the channel and M patterns.",
              "Post a message to a channel", "channel message", publish<false>),
    local_row(kPublish, "spublish", 3, "7.0.0",
              "O(N) where N is the number of subscribers of the channel.",
              "Post a message to a shard channel", "shardchannel message", publish<true>),
    container_row({"pubsub", "@slow"}, "pubsub", "2.8.0", "A container for Pub/Sub commands"),
    local_row(kCounts, "pubsub|channels", -2, "2.8.0",
              "O(N) where N is the number of active channels.", "List active channels", "[pattern]",
              pubsub_channels<false>),
    local_row(kCounts, "pubsub|numsub", -2, "2.8.0", "O(N) for the NUMSUB subcommand.",
              "Get the count of subscribers for channels", "[channel [channel ...]]",
              pubsub_numsub<false>),
    local_row(kCounts, "pubsub|numpat", 2, "2.8.0", "O(1)", "Get the count of unique patterns", "",
              pubsub_numpat),
    local_row(kCounts, "pubsub|shardchannels", -2, "7.0.0",
              "O(N) where N is the number of shard channels.", "List active shard channels",
              "[pattern]", pubsub_channels<true>),
    local_row(kCounts, "pubsub|shardnumsub", -2, "7.0.0", "O(N) for the SHARDNUMSUB subcommand.",
              "Get the count of subscribers for shard channels",
              "[shardchannel [shardchannel ...]]", pubsub_numsub<true>),
    help_row({"pubsub", "@slow", kLoadingStale}, "pubsub|help", "6.2.0", show_help<kPubSubHelp>),
};

}  // namespace

std::span<const CommandSpec> pubsub_commands() {
  return kPubSubRows;
}

}  // namespace kvorum::server
