#include "state/audit_recorder.h"

#include <algorithm>
#include <utility>

#include "state/database.h"

namespace kvorum::command {
namespace {

// Empty if the node is no member.
std::string audited_place(const raft::Configuration& configuration, raft::NodeId id) {
  const auto member = std::ranges::find(configuration.members, id, &raft::Member::id);
  if (member == configuration.members.end()) return {};
  std::string place = member->replica ? "replica" : "learner";
  if (std::ranges::count(configuration.voters, id) > 0) place = "voter";
  if (!member->peer_address.empty()) place += " at " + member->peer_address;
  if (!member->site.empty()) place += " in " + member->site;
  return place;
}

}  // namespace

AuditRecorder::AuditRecorder(std::vector<std::string> prefixes, uint64_t bytes_max,
                             AuditPosition recorded, Deliver deliver)
    : prefixes_(std::move(prefixes)),
      deliver_(std::move(deliver)),
      recorded_(recorded),
      records_(bytes_max) {
  for (std::string& prefix : prefixes_) {
    if (prefix.ends_with('*')) prefix.pop_back();
  }
}

void AuditRecorder::begin_item(const raft::Entry& entry, uint64_t item, raft::NodeId node,
                               std::string_view author, EventId last) {
  cause_ = {entry.stamp, entry.id.index.value(), node.value()};
  is_replayed_ = AuditPosition{cause_.index - 1, item} < recorded_;
  author_ = author;
  last_ = last;
  shared_cause_.reset();
}

void AuditRecorder::begin_command(std::string_view name) {
  cause_.command = name;
  shared_cause_.reset();
}

void AuditRecorder::add(AuditRecord record) {
  if (is_replayed_) return;
  if (shared_cause_ == nullptr) {
    auto cause = std::make_shared<AuditCause>(cause_);
    cause->author = author_;
    shared_cause_ = std::move(cause);
  }
  if (record.cause == nullptr) record.cause = shared_cause_;
  records_.add(std::move(record));
}

void AuditRecorder::key_changed(EventId id, const EventKind& kind, std::string_view key) {
  const auto is = [&kind](const EventKind& other) { return kind.number == other.number; };
  if ((kind.number & events::kRepeated) != 0 || is(events::kFlushed) || is(events::kSwapDb)) return;
  add_change(AuditRecord::Type::kKey, id, kind, key, shown_key(key));
}

void AuditRecorder::etcd_key_changed(EventId id, const EventKind& kind, std::string_view key) {
  add_change(AuditRecord::Type::kEtcdKey, id, kind, key, key);
}

void AuditRecorder::etcd_keys_cleared(uint64_t revision) {
  if (!prefixes_.empty()) add({{}, AuditRecord::Type::kEtcdKey, "flushdb", {revision, 0}, {}});
}

void AuditRecorder::add_change(AuditRecord::Type type, EventId id, const EventKind& kind,
                               std::string_view target, std::string_view name) {
  const auto is = [&kind](const EventKind& other) { return kind.number == other.number; };
  const auto begins_key = [name](const std::string& prefix) { return name.starts_with(prefix); };
  if (std::ranges::none_of(prefixes_, begins_key)) return;
  AuditRecord record{.type = type, .event = kind.name, .id = id, .target = std::string(target)};
  // No client has asked for these, even if its command came across something that was due.
  if (is(events::kExpired) || is(events::kHExpired) || is(events::kEvicted)) {
    record.cause = std::make_shared<AuditCause>(AuditCause{cause_.time, cause_.index});
  }
  add(std::move(record));
}

void AuditRecorder::database_changed(EventId first, std::string_view event, uint32_t database) {
  if (!prefixes_.empty())
    add({{}, AuditRecord::Type::kDatabase, event, first, qualify(database, {})});
}

void AuditRecorder::user_changed(std::string_view event, std::string_view name, std::string rules) {
  add({{}, AuditRecord::Type::kUser, event, last_, std::string(name), std::move(rules)});
}

void AuditRecorder::members_changed(const raft::Configuration& before,
                                    const raft::Configuration& now) {
  const auto note = [this](std::string_view event, raft::NodeId id, const std::string& place) {
    add({{}, AuditRecord::Type::kMember, event, last_, std::to_string(id.value()), place});
  };
  for (const raft::Member& member : now.members) {
    const std::string old = audited_place(before, member.id);
    const std::string place = audited_place(now, member.id);
    if (place != old) note(old.empty() ? "added" : "changed", member.id, place);
  }
  for (const raft::Member& member : before.members) {
    if (audited_place(now, member.id).empty())
      note("removed", member.id, audited_place(before, member.id));
  }
}

void AuditRecorder::committed(AuditPosition position) {
  recorded_ = std::max(recorded_, position);
  deliver_(records_.take(), recorded_);
}

void AuditRecorder::jumped(AuditPosition position, UnixMillis time, EventId last,
                           std::string_view why) {
  if (position <= recorded_) return;
  records_.add(AuditRecord{
      .cause = std::make_shared<AuditCause>(AuditCause{time}),
      .type = AuditRecord::Type::kLog,
      .event = "gap",
      .id = last,
      .detail = fmt::format("indexes {} to {} may be missing: {}", recorded_.applied + 1,
                            position.applied + (position.items > 0 ? 1 : 0), why)});
  committed(position);
}

}  // namespace kvorum::command
