#include "server/client/cluster/earlier_messages.h"

#include <algorithm>
#include <utility>

#include "server/client/client_loop.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/loop_group.h"
#include "server/client/messages/message_exchange.h"
#include "server/client/text.h"
#include "server/watch/watch_channel.h"

namespace kvorum::server {

namespace {

// Without names, the command ends the subscriptions that the session has.
bool concerns_only_watches(const Session& session, command::Args names) {
  if (!names.empty()) return std::ranges::all_of(names, is_watch_channel);
  const auto is_watch = [](const auto& named) { return named.second.watch; };
  return session.shard_channels.empty() && std::ranges::all_of(session.channels, is_watch) &&
         std::ranges::all_of(session.patterns, is_watch);
}

bool changes_subscriptions(const command::CommandSpec& spec) {
  return has_flag(spec, command::kFlagPubSub) && has_flag(spec, command::kFlagWhileSubscribed);
}

// Of those commands, only these need no argument.
bool unsubscribes(const command::CommandSpec& spec) {
  return changes_subscriptions(spec) && spec.arity == -1;
}

bool may_subscribe(const command::CommandTable& table, std::string_view input) {
  constexpr size_t kInputBytesMax = 64 << 10;
  if (input.size() > kInputBytesMax) return true;
  resp::RequestParser parser;
  for (std::vector<std::string_view> args;;) {
    const resp::ParseResult parsed = parser.next(input, args);
    if (parsed.status != resp::ParseStatus::kRequest) return false;
    const command::CommandSpec* spec = table.find(args);
    if (spec != nullptr && changes_subscriptions(*spec) && !unsubscribes(*spec)) return true;
    input.remove_prefix(parsed.consumed);
  }
}

}  // namespace

bool waits_for_earlier_messages(ClientLoop& loop, Session& session,
                                const command::CommandSpec& spec, command::Args args) {
  const bool has_peers = loop.node().state.has_peers.load();
  if (!unsubscribes(spec) || session.input.command_end <= session.messages_arrived_to ||
      (!has_peers && loop.node().loops.size() == 1) || !session.port->serves_data() ||
      concerns_only_watches(session, args.subspan(1))) {
    return false;
  }
  if (may_subscribe(loop.node().table, session.input.following)) {
    session.messages_arrived_to = session.input.received;
    return false;
  }
  if (std::exchange(session.awaits_messages, true)) return true;
  const auto arrived = [&loop, reference = session.reference(), received = session.input.received] {
    Session* waiting = loop.sessions().find(reference);
    if (waiting == nullptr) return;
    waiting->awaits_messages = false;
    waiting->messages_arrived_to = std::max(waiting->messages_arrived_to, received);
    waiting->resume(loop.now());
  };
  if (!has_peers) {
    loop.node().loops.post_in_order(loop.number(), arrived);
  } else if (MessageExchange& exchange = loop.node().loops.messages(); exchange.orders()) {
    exchange.post_flush(loop.number(), false, arrived);
  } else {
    loop.cluster().surveys().ask_others({survey::kFlush},
                                        [arrived](const SurveyWords&) { arrived(); });
  }
  return session.awaits_messages;
}

}  // namespace kvorum::server
