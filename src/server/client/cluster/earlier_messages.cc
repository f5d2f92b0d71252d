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

// Searches the bytes without parsing them, because a false match only ends a wait early.
bool may_subscribe(std::string_view input) {
  constexpr size_t kSearchedBytesMax = 64 << 10;
  constexpr std::string_view kWord = "subscribe";
  if (input.size() > kSearchedBytesMax) return true;
  for (size_t at = 0; at + kWord.size() <= input.size(); ++at) {
    if (!same_word(input.substr(at, kWord.size()), kWord)) continue;
    if (at < 2 || !same_word(input.substr(at - 2, 2), "un")) return true;
  }
  return false;
}

}  // namespace

bool waits_for_earlier_messages(ClientLoop& loop, Session& session,
                                const command::CommandSpec& spec, command::Args args) {
  // Of these commands, only those that unsubscribe need no argument.
  const bool unsubscribes = has_flag(spec, command::kFlagPubSub) &&
                            has_flag(spec, command::kFlagWhileSubscribed) && spec.arity == -1;
  if (!unsubscribes || session.input.command_end <= session.messages_arrived_to ||
      !loop.node().state.has_peers.load() || !session.port->serves_data() ||
      concerns_only_watches(session, args.subspan(1))) {
    return false;
  }
  if (may_subscribe(session.input.following)) {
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
  if (MessageExchange& exchange = loop.node().loops.messages(); exchange.orders()) {
    exchange.post_flush(loop.number(), false, arrived);
  } else {
    loop.cluster().surveys().ask_others({survey::kFlush},
                                        [arrived](const SurveyWords&) { arrived(); });
  }
  return session.awaits_messages;
}

}  // namespace kvorum::server
