#include "server/client/cluster/earlier_messages.h"

#include <algorithm>

#include "server/client/cluster/cluster_share.h"
#include "server/client/delivery/message_exchange.h"
#include "server/client/loops.h"
#include "server/client/text.h"
#include "server/watch/watch_channel.h"

namespace kvorum::server {

namespace {

// Without names, the command ends the subscriptions that the session has.
bool concerns_only_watches(const Session& session, command::Args names) {
  if (!names.empty()) return std::ranges::all_of(names, is_watch_channel);
  const auto is_watch = [](const auto& named) { return named.second.watch; };
  return session.subscriptions.shard_channels.empty() &&
         std::ranges::all_of(session.subscriptions.channels, is_watch) &&
         std::ranges::all_of(session.subscriptions.patterns, is_watch);
}

bool may_subscribe(const command::CommandTable& table, std::string_view input) {
  constexpr size_t kInputBytesMax = 64 << 10;
  if (input.size() > kInputBytesMax) return true;
  resp::RequestParser parser;
  for (std::vector<std::string_view> args;;) {
    const resp::ParseResult parsed = parser.next(input, args);
    if (parsed.status != resp::ParseStatus::kRequest) return false;
    const command::CommandSpec* spec = table.find(args);
    if (spec != nullptr && subscribes(*spec)) return true;
    input.remove_prefix(parsed.consumed);
  }
}

void await_messages(ClusterParts& loop, const Session& session) {
  const auto arrived = [&loop, reference = session.reference(), received = session.input.received] {
    Session* const waiting = loop.context.sessions.find(reference);
    if (waiting == nullptr) return;
    uint64_t& arrived_to = waiting->subscriptions.messages_arrived_to;
    arrived_to = std::max(arrived_to, received);
    loop.scheduler.wake(*waiting, Awaited::kMessages);
  };
  MessageExchange& exchange = loop.context.loops.messages();
  if (exchange.orders()) return exchange.post_flush(loop.context.number, false, arrived);
  exchange.post_in_order(loop.context.number, arrived);
}

}  // namespace

bool waits_for_earlier_messages(ClusterParts& loop, Session& session,
                                const command::CommandSpec& spec, command::Args args) {
  if (spec.role != command::Role::kUnsubscribe ||
      session.input.command_end <= session.subscriptions.messages_arrived_to ||
      (!loop.context.node.state.has_peers.load() && loop.context.loops.size() == 1) ||
      !session.port->serves_data() || concerns_only_watches(session, args.subspan(1))) {
    return false;
  }
  if (may_subscribe(loop.context.node.table, session.input.following)) {
    session.subscriptions.messages_arrived_to = session.input.received;
    return false;
  }
  SessionSubscriptions& own = session.subscriptions;
  if (own.messages_asked_to < session.input.command_end) {
    own.messages_asked_to = session.input.received;
    await_messages(loop, session);
  }
  if (session.input.command_end <= own.messages_arrived_to) return false;
  loop.scheduler.suspend(session, Awaited::kMessages);
  return true;
}

}  // namespace kvorum::server
