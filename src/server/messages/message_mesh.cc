#include "server/messages/message_mesh.h"

#include <algorithm>
#include <initializer_list>
#include <memory>

namespace kvorum::server {

namespace {

// Numbers and flags are varints.
//
//   packet = run term leads confirms commit_index last_bundle link-packet
//   item   = 'B' number published_at ordered awaited messages
//          | 'R' term is_summary (source number)*
//          | 'P' run number made_at             a probe
//          | 'E' run number made_at             its echo, behind all that the member has sent
//          | 'T' topic:bytes*                   all topics of a replica
//          | '+' topic | '-' topic
//          | '*'                                the replica has too many topics to tell
//          | 'M'                                items were missed: repeat topics and summary
enum class MeshItem : char {
  kBundle = 'B',
  kRelease = 'R',
  kProbe = 'P',
  kEcho = 'E',
  kTopics = 'T',
  kTopicAdded = '+',
  kTopicRemoved = '-',
  kAnyTopic = '*',
  kMissed = 'M',
};

constexpr size_t kToldTopicBytesMax = 8 << 20;
constexpr size_t kToldTopicOverhead = 64;
constexpr size_t kMeshItemHeadBytes = 32;
constexpr std::chrono::milliseconds kClockSlack{250};

ReliableLink::Item mesh_item(MeshItem kind, std::initializer_list<uint64_t> numbers,
                             std::string_view rest = {}) {
  auto item = std::make_shared<std::string>();
  item->reserve(kMeshItemHeadBytes + rest.size());
  item->push_back(static_cast<char>(kind));
  for (const uint64_t number : numbers) ByteWriter(*item).varint(number);
  item->append(rest);
  return item;
}

uint64_t mesh_number(bool flag) {
  return flag ? 1 : 0;
}

uint64_t mesh_number(Monotonic time) {
  return static_cast<uint64_t>(time.count());
}

}  // namespace

// Roles

void MessageMesh::observe(const Situation& situation) {
  situation_ = situation;
  commit_index_ = std::max(commit_index_, situation.commit_index);
  note_term(situation.leads_term);
  if (leads()) leader_heard_at_ = now();
}

void MessageMesh::set_members(const std::vector<Member>& others, bool is_replica) {
  const bool became_replica = !std::exchange(is_replica_, is_replica) && is_replica;
  // The leader's first packet is still to come.
  if (peers_.empty() && situation_.knows_leader) leader_heard_at_ = now();
  std::erase_if(peers_, [&others](const auto& each) {
    return std::ranges::find(others, each.first, &Member::id) == others.end();
  });
  for (const Member& member : others) {
    const bool is_new = !peers_.contains(member.id);
    if (is_new) peers_.emplace(member.id, Peer{member, ReliableLink(run_ + links_made_++)});
    Peer& peer = peers_.at(member.id);
    peer.needs_summary |= peer.member.replica;
    peer.member = member;
    if (is_new || became_replica) send_topics(peer);
  }
}

bool MessageMesh::reaches(raft::NodeId member) const {
  const auto peer = peers_.find(member);
  return peer != peers_.end() && peer->second.member.linked;
}

// The probe also tells the former leader of this term, so its echo follows its last release.
void MessageMesh::note_term(uint64_t term) {
  if (term <= term_) return;
  term_ = term;
  leader_ = {};
  leader_heard_at_ = now();
  if (!is_replica_) settling_ = begin_flush(false);
  for (auto& [id, peer] : peers_) peer.needs_summary = true;
}

bool MessageMesh::has_leader() const {
  return !is_replica_ && now() - leader_heard_at_ < kMessageTimeout;
}

// A link may fail in one direction only.
bool MessageMesh::reaches_leader() const {
  const auto leader = peers_.find(leader_);
  return has_leader() && (leader == peers_.end() || !leader->second.link.stalled(now()));
}

MessageOrder::Role MessageMesh::role() const {
  if (settling_) return MessageOrder::Role::kSettling;
  if (leads()) return MessageOrder::Role::kLeading;
  return has_leader() ? MessageOrder::Role::kFollowing : MessageOrder::Role::kLeaderless;
}

bool MessageMesh::congested() const {
  return std::ranges::any_of(peers_, [this](const auto& each) {
    return !each.second.member.replica && each.second.link.congested() && responds(each.second);
  });
}

bool MessageMesh::is_clear() const {
  const bool decides = leads() && !settling_ && situation_.applied_index >= settled_index_;
  return (decides || is_replica_) && order_.empty() && !congested();
}

// This node's inputs

void MessageMesh::publish(std::string messages) {
  const bool awaited = !(leads() || is_replica_) || congested();
  const BundleId id = send_bundle(messages, awaited);
  Spreading spreading{now(), {}};
  for (const auto& [member, peer] : peers_) {
    if (awaited && !peer.member.replica) spreading.ends.emplace_back(member, peer.link.end());
  }
  spreading_.push_back(std::move(spreading));
  order_.hold({id, std::move(messages), now(), commit_index_, reaches_leader()}, now());
}

void MessageMesh::forward(std::string_view messages) {
  const BundleId id = send_bundle(messages, false);
  order_.note_delivered(id, now());
  if (clear_term_ != 0) send_release(clear_term_, id);
}

void MessageMesh::add_script(Bundle bundle) {
  order_.hold(std::move(bundle), now());
}

void MessageMesh::flush(bool everyone) {
  flushes_.push_back(begin_flush(everyone || is_replica_));
}

MessageMesh::Flush MessageMesh::begin_flush(bool everyone) {
  wants_probe_ = true;
  probes_everyone_ |= everyone;
  return {last_probe_ + 1, now(), everyone};
}

void MessageMesh::count_topic(const std::string& topic, bool added) {
  if (added ? ++topics_[topic] > 1 : --topics_[topic] > 0) return;
  if (!added) topics_.erase(topic);
  const size_t bytes = kToldTopicOverhead + topic.size();
  topic_bytes_ = added ? topic_bytes_ + bytes : topic_bytes_ - bytes;
  const bool tells = topic_bytes_ <= (tells_topics_ ? kToldTopicBytesMax : kToldTopicBytesMax / 2);
  if (std::exchange(tells_topics_, tells) != tells) {
    for (auto& [id, peer] : peers_) send_topics(peer);
  } else if (tells && is_replica_) {
    const auto item = mesh_item(added ? MeshItem::kTopicAdded : MeshItem::kTopicRemoved, {}, topic);
    for (auto& [id, peer] : peers_) peer.link.add(item, now());
  }
}

// Sending

BundleId MessageMesh::send_bundle(std::string_view messages, bool awaited) {
  ++last_bundle_;
  const auto item_of = [&](std::string_view sent) {
    return mesh_item(
        MeshItem::kBundle,
        {last_bundle_, mesh_number(now()), mesh_number(reaches_leader()), mesh_number(awaited)},
        sent);
  };
  const ReliableLink::Item whole = item_of(messages);
  for (auto& [id, peer] : peers_) {
    if (!peer.member.replica || !peer.topics || !peer.confirms || peer.link.silent(now())) {
      peer.link.add(whole, now());
    } else if (const std::string wanted = peer.topics->select(messages); !wanted.empty()) {
      peer.link.add(wanted.size() == messages.size() ? whole : item_of(wanted), now());
    }
  }
  return {run_, last_bundle_};
}

void MessageMesh::send_release(uint64_t term, BundleId id) {
  const auto item = mesh_item(MeshItem::kRelease, {term, 0, id.source, id.number});
  for (auto& [member, peer] : peers_) {
    if (!peer.member.replica) peer.link.add(item, now());
  }
}

// A member may lack releases of a leader that has crashed, or those from before its own start.
void MessageMesh::send_summaries() {
  for (auto& [member, peer] : peers_) {
    if (peer.member.replica || !std::exchange(peer.needs_summary, false)) continue;
    const BundleRelease summary = order_.summary();
    std::string ids;
    for (const BundleId& id : summary.ids) {
      ByteWriter(ids).varint(id.source);
      ByteWriter(ids).varint(id.number);
    }
    peer.link.add(mesh_item(MeshItem::kRelease, {term_, 1}, ids), now());
  }
}

void MessageMesh::send_topics(Peer& peer) {
  if (!is_replica_) return;
  if (!tells_topics_) return peer.link.add(mesh_item(MeshItem::kAnyTopic, {}), now());
  std::string all;
  for (const auto& [topic, loops] : topics_) ByteWriter(all).string(topic);
  peer.link.add(mesh_item(MeshItem::kTopics, {}, all), now());
}

void MessageMesh::send_probe() {
  const auto item = mesh_item(MeshItem::kProbe, {run_, ++last_probe_, mesh_number(now())});
  for (auto& [id, peer] : peers_) {
    if (probes_everyone_ || !peer.member.replica) peer.link.add(item, now());
  }
  wants_probe_ = probes_everyone_ = false;
}

void MessageMesh::write_packets(Output& output) {
  constexpr size_t kUsualPacketBytes = 256;
  const bool changed = std::exchange(told_confirms_, situation_.confirms) != situation_.confirms;
  for (auto& [id, peer] : peers_) {
    if (changed) peer.link.acknowledge_now();
    while (peer.link.has_packet(now())) {
      std::string packet;
      packet.reserve(kUsualPacketBytes);
      for (const uint64_t field : {run_, term_, mesh_number(leads()),
                                   mesh_number(situation_.confirms), commit_index_, last_bundle_}) {
        ByteWriter(packet).varint(field);
      }
      peer.link.write(packet, now());
      output.packets.emplace_back(id, std::move(packet));
    }
    peer.link.trim(now());
  }
}

// Receiving

void MessageMesh::receive(raft::NodeId from, std::string_view packet, Monotonic arrived_at) {
  ByteReader reader(packet);
  const uint64_t run = reader.varint();
  const uint64_t term = reader.varint();
  const bool is_leader = reader.varint() != 0;
  const bool confirms = reader.varint() != 0;
  const uint64_t commit_index = reader.varint();
  const uint64_t last_bundle = reader.varint();
  if (!peers_.contains(from) || run == kLogSource || run == run_) return;
  Peer& peer = peers_.at(from);
  const std::optional<ReliableLink::Arrival> arrival = peer.link.read(reader.rest(), arrived_at);
  if (!arrival) return;
  peer.run = run;
  peer.confirms = confirms;
  commit_index_ = std::max(commit_index_, commit_index);
  note_term(term);
  if (is_leader && term == term_) {
    leader_heard_at_ = now();
    leader_ = from;
  }
  if (arrival->is_new || arrival->missed) peer.topics.reset();
  if (arrival->missed) peer.link.add(mesh_item(MeshItem::kMissed, {}), now());
  for (const std::string_view item : arrival->items) read_item(peer, item);
  if (arrival->complete) order_.note_arrived({run, last_bundle}, now());
}

void MessageMesh::read_item(Peer& peer, std::string_view item) {
  ByteReader reader(item);
  const auto kind = static_cast<MeshItem>(reader.u8());
  switch (kind) {
    case MeshItem::kBundle:
      return read_bundle(peer, reader);
    case MeshItem::kRelease:
      return read_release(reader);
    case MeshItem::kProbe:
      return peer.link.add(mesh_item(MeshItem::kEcho, {}, reader.rest()), now());
    case MeshItem::kEcho:
      return read_echo(peer, reader);
    case MeshItem::kTopics:
      peer.topics.emplace();
      while (!reader.rest().empty()) peer.topics->set(reader.string(), true);
      return;
    case MeshItem::kTopicAdded:
    case MeshItem::kTopicRemoved:
      if (peer.topics) peer.topics->set(reader.rest(), kind == MeshItem::kTopicAdded);
      return;
    case MeshItem::kAnyTopic:
      return peer.topics.reset();
    case MeshItem::kMissed:
      peer.needs_summary = true;
      return send_topics(peer);
  }
}

void MessageMesh::read_bundle(Peer& peer, ByteReader& reader) {
  Bundle bundle;
  bundle.id = {peer.run, reader.varint()};
  // A bundle behind an echo is later than the probe, whatever the clocks do. Without echoes, as
  // from a replica to a voter, the estimate gets some slack.
  const Monotonic estimate = std::max(peer.link.latest(reader.varint()), peer.probed_at);
  bundle.published_by = peer.member.replica && !is_replica_
                            ? std::min<Monotonic>(now(), estimate + kClockSlack)
                            : estimate;
  bundle.ordered = reader.varint() != 0;
  if (reader.varint() != 0 && !is_replica_) peer.link.acknowledge_now();
  bundle.follows = commit_index_;
  bundle.messages = reader.rest();
  if (reader.ok()) order_.hold(std::move(bundle), now());
}

void MessageMesh::read_release(ByteReader& reader) {
  const uint64_t term = reader.varint();
  BundleRelease release{{}, reader.varint() != 0};
  while (!reader.rest().empty()) {
    const uint64_t source = reader.varint();
    release.ids.push_back({source, reader.varint()});
  }
  if (reader.ok() && !is_replica_) order_.release(term, std::move(release), now());
}

void MessageMesh::read_echo(Peer& peer, ByteReader& reader) const {
  if (reader.varint() != run_) return;
  peer.echoed = reader.varint();
  peer.probed_at = Monotonic(static_cast<int64_t>(reader.varint()));
}

// Progress

bool MessageMesh::is_echoed(const Flush& flush) const {
  if (now() - flush.since >= kMessageTimeout) return true;
  return std::ranges::all_of(peers_, [&](const auto& each) {
    const Peer& peer = each.second;
    return peer.echoed >= flush.probe || (peer.member.replica && !flush.everyone) ||
           !responds(peer);
  });
}

bool MessageMesh::is_spread(const Spreading& spreading) const {
  if (now() - spreading.since >= kMessageTimeout) return true;
  return std::ranges::all_of(spreading.ends, [this](const auto& end) {
    const auto peer = peers_.find(end.first);
    return peer == peers_.end() || peer->second.link.acknowledged() >= end.second ||
           !responds(peer->second);
  });
}

void MessageMesh::take_bundles(Output& output) {
  const bool releases = role() == MessageOrder::Role::kLeading;
  if (releases) send_summaries();
  order_.take(role(), now(), output.bundles);
  if (!releases) return;
  std::optional<BundleId> last;
  for (const Bundle& bundle : output.bundles) {
    if (!bundle.ordered) continue;
    if (last && last->source != bundle.id.source) send_release(term_, *last);
    last = bundle.id;
    if (bundle.id.source == kLogSource) last->number = std::max(last->number, bundle.follows);
  }
  if (last) send_release(term_, *last);
}

void MessageMesh::advance(Output& output) {
  output.packets.clear();
  output.bundles.clear();
  output.spread = output.flushed = 0;
  order_.note_arrived({kLogSource, situation_.applied_index}, now());
  if (wants_probe_) send_probe();
  if (settling_ && is_echoed(*settling_)) {
    settling_.reset();
    settled_index_ = commit_index_;
    order_.follow_index(settled_index_);
  }
  take_bundles(output);
  for (; !spreading_.empty() && is_spread(spreading_.front()); ++output.spread) {
    spreading_.pop_front();
  }
  for (Flush& flush : flushes_) {
    if (flush.arrivals) continue;
    if (!is_echoed(flush)) break;
    flush.arrivals = order_.arrivals();
  }
  for (; !flushes_.empty(); ++output.flushed) {
    const std::optional<uint64_t> arrivals = flushes_.front().arrivals;
    if (!arrivals || !order_.has_passed(*arrivals)) break;
    flushes_.pop_front();
  }
  clear_term_ = is_replica_ ? 0 : term_;
  write_packets(output);
}

}  // namespace kvorum::server
