#include "server/client/cluster/cluster_share.h"

#include <algorithm>
#include <utility>

#include "server/channel/channel.h"
#include "server/client/delivery/message_exchange.h"
#include "server/client/loops.h"
#include "server/peer_services.h"
#include "server/reads/local_reader.h"
#include "state/keyspace.h"

namespace kvorum::server {

namespace {

constexpr size_t kReadsInNote = 4096;

}  // namespace

ClusterShare::ClusterShare(LoopContext& context, Scheduler& scheduler, LocalReader& reader,
                           WriteBatcher& writes, Subscribers& subscribers,
                           TrackingRedirects& redirects, ConnectionDrain& connection_drain)
    : loop_{context, scheduler, reader, subscribers, redirects, connection_drain, *this},
      writes_(writes),
      scatter_gather_(loop_),
      settings_(loop_),
      evictor_(context, reader, writes_),
      reports_(context, writes_, scatter_gather_),
      dead_reporters_(context, writes_, scatter_gather_),
      publisher_(context) {}

void ClusterShare::refresh() {
  settings_.refresh();
  const uint64_t version = loop_.context.node.state.shared_version.load();
  if (version == version_) return;
  loop_.reader.look_at_shared(
      [&](storage::View& view) { reporters_ = command::read_reporters(view); });
  version_ = version;
  if (loop_.context.number == 0) dead_reporters_.look(reporters_);
}

uint64_t ClusterShare::receivers_elsewhere(std::string_view channel, bool shard) {
  constexpr size_t kKeptMax = 256;
  const NodeServices& node = loop_.context.node;
  const uint64_t applied = node.state.applied_index.load();
  refresh();
  const auto is_own = [&node](const auto& reporter) { return reporter.node == node.identity.node; };
  if (std::ranges::all_of(reporters_, is_own)) return 0;
  if (std::exchange(receivers_index_, applied) != applied || receivers_.size() >= kKeptMax) {
    receivers_.clear();
  }
  const auto [kept, is_new] =
      receivers_.try_emplace(command::topic_of(command::channel_kind(shard), channel), 0);
  uint64_t& receivers = kept->second;
  if (!is_new) return receivers;
  // Without a link, the message does not arrive.
  const auto counted = [&node](raft::NodeId other) {
    return other != node.identity.node && node.peers.reaches(other);
  };
  // The message has been sent, so the last count has to do if the view is lost again and again.
  static_cast<void>(loop_.reader.look([&](const command::DataView& view) {
    command::Keyspace keys(view, 0, 0);
    receivers = command::count_receivers(keys, channel, shard, counted);
  }));
  return receivers;
}

void ClusterShare::finish_turn() {
  if (loop_.context.number == 0) {
    loop_.context.loops.messages().finish_turn();
    evict();
    tell_of_reads(kReadsInNote);
  }
  publisher_.send();
  refresh();
  reports_.finish_turn(reporters_);
}

// The operator may have restarted this node to raise a limit, so its options come first.
void ClusterShare::evict() {
  if (!has_to_evict(loop_.context.node.state)) return;
  settings_.declare();
  if (settings_.is_declared()) evictor_.work();
}

// All members hear of them, because any may be the next to choose victims.
void ClusterShare::tell_of_reads(size_t reads_min) {
  command::KeyUses& uses = loop_.context.node.state.key_uses;
  while (uses.news_waiting() >= reads_min) {
    loop_.context.loops.channel().broadcast({NoteKind::kReads, uses.take_news(kReadsInNote)});
  }
}

void ClusterShare::tick() {
  refresh();
  receivers_.clear();  // links come and go
  scatter_gather_.tick();
  settings_.tick();
  if (loop_.context.number != 0) return;
  loop_.context.node.state.key_uses.set_has_peers(loop_.context.node.state.has_peers.load());
  tell_of_reads(1);
  dead_reporters_.look(reporters_);
  loop_.context.loops.messages().tick();
  loop_.context.loops.channel().tick();
}

}  // namespace kvorum::server
