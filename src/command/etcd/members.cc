// Where the members serve etcd's API. An announcement holds for one incarnation of its node, so a
// member that restarts without the port loses its URLs.

#include <algorithm>
#include <string>

#include "command/etcd/handlers.h"

namespace kvorum::command::mvcc {

namespace {

uint64_t incarnation_of(Reader& reader, uint64_t node) {
  const storage::Proposer* proposer =
      reader.body().keys().view().applied_state().find_proposer(raft::NodeId(node));
  return proposer == nullptr ? 0 : proposer->incarnation;
}

std::vector<std::string> announced_urls(Reader& reader, uint64_t node) {
  const uint64_t incarnation = incarnation_of(reader, node);
  ByteReader row(reader.body().find(kAnnounced, NumberBytes::u64_be(node)).value_or(""));
  if (row.varint() != incarnation) return {};
  return etcd::Announcement::decode(row.rest()).value_or(etcd::Announcement()).urls;
}

}  // namespace

Outcome run_announce(Writer& writer, const etcd::Announcement& own, Responder&) {
  Body& body = writer.body();
  const raft::Configuration cluster = *body.keys().view().applied_state().configuration;
  body.for_each(kAnnounced, {}, [&](std::string_view key, std::string_view) {
    const raft::NodeId node(get_u64_be(key.data()));
    if (std::ranges::count(cluster.members, node, &raft::Member::id) == 0) {
      body.erase(kAnnounced, key);
    }
    return true;
  });
  body.put(kAnnounced, NumberBytes::u64_be(own.node),
           Joined(NumberBytes::varint(incarnation_of(writer, own.node)), own.encode()));
  return std::nullopt;
}

Outcome run_members(Reader& reader, const etcd::Announcement& own, Responder& out) {
  namespace field = etcd::field::member;
  const raft::Configuration cluster = *reader.body().keys().view().applied_state().configuration;
  for (const raft::Member& member : cluster.members) {
    const uint64_t node = member.id.value();
    std::string entry;
    grpc::MessageWriter fields(entry);
    fields.number(field::kId, static_cast<int64_t>(node))
        .bytes(field::kName,
               member.client_address.empty() ? std::to_string(node) : member.client_address);
    if (!member.peer_address.empty()) {
      fields.bytes(field::kPeerUrls, "kvorum://" + member.peer_address);
    }
    for (const std::string& url : node == own.node ? own.urls : announced_urls(reader, node)) {
      fields.bytes(field::kClientUrls, url);
    }
    fields.flag(field::kIsLearner, std::ranges::count(cluster.learners, member.id) > 0);
    out.fields().nested(etcd::field::member_list::kMembers, entry);
  }
  return std::nullopt;
}

}  // namespace kvorum::command::mvcc
