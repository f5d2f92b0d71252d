// Where the members serve etcd's API. An announcement holds through restarts, because clients
// replace their endpoints with the list. It ends when its member starts without the port.

#include <algorithm>
#include <string>

#include "command/etcd/handlers.h"
#include "command/settings/settings_ledger.h"

namespace kvorum::command::mvcc {

namespace {

std::vector<std::string> announced_urls(Reader& reader, const SettingsLedger& starts,
                                        uint64_t node) {
  if (starts.lacks_etcd_port(node)) return {};
  const std::string_view row =
      reader.body().find(kAnnounced, NumberBytes::u64_be(node)).value_or("");
  return etcd::Announcement::decode(row).value_or(etcd::Announcement()).urls;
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
  body.put(kAnnounced, NumberBytes::u64_be(own.node), own.encode());
  return std::nullopt;
}

Outcome run_members(Reader& reader, const etcd::Announcement& own, Responder& out) {
  namespace field = etcd::field::member;
  const raft::Configuration cluster = *reader.body().keys().view().applied_state().configuration;
  const SettingsLedger starts = SettingsLedger::read(reader.body().keys().view());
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
    for (const std::string& url :
         node == own.node ? own.urls : announced_urls(reader, starts, node)) {
      fields.bytes(field::kClientUrls, url);
    }
    fields.flag(field::kIsLearner, std::ranges::count(cluster.learners, member.id) > 0);
    out.fields().nested(etcd::field::member_list::kMembers, entry);
  }
  return std::nullopt;
}

}  // namespace kvorum::command::mvcc
