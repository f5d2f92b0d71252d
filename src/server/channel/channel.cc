#include "server/channel/channel.h"

#include <memory>
#include <utility>

#include "raft/configuration.h"
#include "server/peer_services.h"

namespace kvorum::server {

namespace {

bool takes_link(NoteKind kind) {
  return kind == NoteKind::kWaiters || kind == NoteKind::kRedirects;
}

}  // namespace

LoopChannel::LoopChannel(const Member& self, Heard heard) : self_(self), heard_(std::move(heard)) {
  waker_.attach(*this);
}

void LoopChannel::send(raft::NodeId to, Note note, bool later) {
  if (takes_link(note.kind)) return mailbox_.post(Work{to, std::move(note)});
  const bool bulk = note.kind == NoteKind::kMessages || note.body.size() > kOrderedNoteBytesMax;
  peer::LoopMessage message{static_cast<uint8_t>(note.kind), bulk, std::move(note.body)};
  later ? self_.peers.send_later(to, std::move(message)) : self_.peers.send(to, std::move(message));
}

void LoopChannel::broadcast(const Note& note) {
  for (const raft::NodeId member : self_.peers.reached_members(Audience::kAll)) send(member, note);
}

void LoopChannel::receive(raft::NodeId from, peer::LoopMessage message) {
  Note note{static_cast<NoteKind>(message.kind), std::move(message.body)};
  if (note.kind > NoteKind::kAnswer && note.kind != NoteKind::kReads) return;
  if (note.kind == NoteKind::kLink) return mailbox_.post(Work{from, std::move(note)});
  heard_(from, std::move(note));
}

// item = kind:u8 body
void LoopChannel::work_on(raft::NodeId member, Note& note, Monotonic now) {
  auto found = links_.find(member);
  if (found == links_.end())
    found = links_.try_emplace(member, (self_.run | 1) + 2 * links_made_++).first;
  ReliableLink& link = found->second.reliable;
  if (note.kind != NoteKind::kLink) {
    note.body.insert(0, 1, static_cast<char>(note.kind));
    return link.add(std::make_shared<const std::string>(std::move(note.body)), now);
  }
  const std::optional<ReliableLink::Arrival> arrival = link.read(note.body, now);
  if (!arrival) return;
  for (const std::string_view item : arrival->items) {
    if (item.empty() || !takes_link(static_cast<NoteKind>(item[0]))) continue;
    heard_(member, {static_cast<NoteKind>(item[0]), std::string(item.substr(1))});
  }
}

bool LoopChannel::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  const Monotonic now = self_.clock.monotonic();
  for (Work& work : inbox_) {
    if (work.member != raft::kNoNode) {
      work_on(work.member, work.note, now);
      continue;
    }
    std::erase_if(links_, [this](const auto& link) {
      return raft::find_member(*self_.peers.members(), link.first) == nullptr;
    });
  }
  inbox_.clear();
  for (auto& [member, link] : links_) send_packets(member, link, now);
  return true;
}

// Small packets follow a large one on its connection. If they overtook it, the receiver would take
// it for lost, and it would be sent again for each of them.
void LoopChannel::send_packets(raft::NodeId to, Link& link, Monotonic now) {
  ReliableLink& reliable = link.reliable;
  reliable.trim(now);
  while (!reliable.is_settled() && reliable.has_packet(now) && self_.peers.reaches(to)) {
    std::string packet;
    reliable.write(packet, now);
    const bool bulk =
        packet.size() > kOrderedNoteBytesMax || reliable.acknowledged() < link.bulk_to;
    if (bulk) link.bulk_to = reliable.end();
    self_.peers.send(
        to, peer::LoopMessage{static_cast<uint8_t>(NoteKind::kLink), bulk, std::move(packet)});
  }
}

}  // namespace kvorum::server
