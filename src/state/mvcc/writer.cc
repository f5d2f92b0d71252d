#include "state/mvcc/writer.h"

#include <vector>

#include "state/audit_recorder.h"
#include "state/memory/portions.h"
#include "state/meter.h"
#include "state/mvcc/compaction.h"

namespace kvorum::command::mvcc {

namespace {

constexpr size_t kRemovedTogetherMax = 1024;

}  // namespace

void store_change(Body& body, State& state, std::string& buffer, Table table, std::string_view key,
                  const Record& record, std::string_view value) {
  buffer.clear();
  record.append_to(buffer);
  body.put(table, key, buffer);
  ByteWriter(buffer).string(key);
  if (value.size() > kInlineValueBytesMax) {
    body.put(kValues, id_key(record.id), value);
  } else {
    buffer.append(value);
  }
  body.put(kChanges, id_key(record.id), buffer);
  state.bytes += counted_bytes(key.size(), value.size());
}

void erase_change(Body& body, State& state, EventId id, size_t key_bytes, uint64_t value_bytes) {
  body.erase(kChanges, id_key(id));
  if (value_bytes > kInlineValueBytesMax) body.erase(kValues, id_key(id));
  state.bytes -= counted_bytes(key_bytes, value_bytes);
}

EventId Writer::next_id() {
  if (changes_ == 0) {
    const UnixMillis now = body_.keys().now();
    if (now >= state_.marked_at + kMarkPeriodMs) {
      state_.marked_at = now;
      body_.put(kMarks, NumberBytes::u64_be(now),
                NumberBytes::varint(static_cast<uint64_t>(state_.revision)));
    }
    ++state_.revision;
  }
  return {static_cast<uint64_t>(state_.revision), changes_++};
}

void Writer::append(Table table, std::string_view key, const Record& record,
                    std::string_view value) {
  store_change(body_, state_, row_, table, key, record, value);
  if (AuditRecorder* audit = body_.keys().audit()) {
    const EventKind& removal = cause_ == Cause::kExpiry ? events::kExpired : events::kDel;
    audit->etcd_key_changed(record.id, record.is_deletion() ? removal : events::kSet, key);
  }
}

void Writer::put(std::string_view key, const std::optional<Record>& old, std::string_view value,
                 int64_t lease) {
  Record record;
  if (old) {
    record = old->successor();
  } else if (const std::optional<std::string_view> deletion = body_.find(kDeleted, key)) {
    record = Record::decode(*deletion).successor();
    body_.erase(kDeleted, key);
  }
  record.id = next_id();
  record.create_revision = old ? old->create_revision : state_.revision;
  record.version = old ? old->version + 1 : 1;
  record.lease = lease;
  record.value_bytes = value.size();
  append(kKeys, key, record, value);
  has_put_ = true;
  if (!old) ranks().changed(key, 1, ++state_.keys);
  const int64_t old_lease = old ? old->lease : 0;
  if (old_lease == lease) return;
  if (old_lease != 0) body_.erase(kLeasedKeys, lease_key(old_lease, key));
  if (lease != 0) body_.put(kLeasedKeys, lease_key(lease, key), {});
}

// Each walk finds the keys that are left.
uint64_t Writer::remove_each(FunctionRef<void(FunctionRef<bool(std::string_view key)> add)> walk) {
  const uint64_t keys_before = state_.keys;
  std::vector<Ranks::Change> portion;
  for (bool is_full = true; is_full && !body_.keys().failed();) {
    size_t bytes = 0;
    is_full = false;
    portion.clear();
    walk([&](std::string_view key) {
      portion.push_back({std::string(key), -1});
      bytes += key.size();
      is_full = portion.size() == kRemovedTogetherMax || bytes >= kPortionBytesMax;
      return !is_full;
    });
    for (const Ranks::Change& each : portion) {
      const std::optional<Record> old = find(each.key);
      if (!old) return keys_before - state_.keys;  // the write was cut
      Record deletion = old->successor();
      deletion.id = next_id();
      body_.erase(kKeys, each.key);
      if (old->lease != 0) body_.erase(kLeasedKeys, lease_key(old->lease, each.key));
      append(kDeleted, each.key, deletion, {});
      --state_.keys;
    }
    if (!portion.empty()) ranks().changed(portion, state_.keys);
  }
  return keys_before - state_.keys;
}

uint64_t Writer::remove(etcd::KeyRange range) {
  return remove_each([&](FunctionRef<bool(std::string_view)> add) {
    for_each(range, revision(), Direction::kAscending,
             [&](std::string_view key, const Record&) { return add(key); });
  });
}

void Writer::remove_leased_keys(int64_t lease) {
  const Joined prefix = lease_key(lease);
  remove_each([&](FunctionRef<bool(std::string_view)> add) {
    body_.for_each(kLeasedKeys, prefix, [&](std::string_view row, std::string_view) {
      return row.starts_with(prefix.view()) && add(row.substr(prefix.view().size()));
    });
  });
}

// A write removes at least as many old changes as it adds, so that compaction keeps up with any
// load.
void Writer::finish() {
  if (changes_ == 0) return;
  if (state_.has_rows_to_remove()) remove_replaced(body_, state_, uint64_t{2} * changes_, changes_);
  body_.put(kState, {}, state_.encode());
  Meter* const meter = body_.keys().script().meter;
  if (meter == nullptr) return;
  meter->note_purpose(has_put_ ? Meter::Purpose::kAddition : Meter::Purpose::kRemoval);
}

}  // namespace kvorum::command::mvcc
