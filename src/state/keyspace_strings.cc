// The part of Keyspace that writes strings with chunks (string_value.h), and what the history needs
// to rebuild their values (history_values.h).

#include <algorithm>
#include <vector>

#include "base/check.h"
#include "state/audit_recorder.h"
#include "state/collection/due_work.h"
#include "state/history_values.h"
#include "state/keyspace.h"

namespace kvorum::command {
namespace {

// A snapshot follows when the deltas since the last one outweigh the string. This limits the work
// of a reader, and adds a constant to the cost of each delta.
constexpr uint64_t kDeltaOverheadBytes = 128;
constexpr uint64_t kDeltaBytesBetweenSnapshotsMin = 128 << 10;

// The chunks of a string that may have more are removed later, in steps.
constexpr uint64_t kChunksRemovedAtOnceMax = 256;

void put_chunks(Keyspace& keys, const StringHead& head, std::string_view value,
                uint64_t offset = 0) {
  for (uint64_t at = 0; at < value.size(); at += head.chunk_bytes()) {
    const std::string_view chunk = value.substr(at, head.chunk_bytes());
    if (!is_all_zeros(chunk)) keys.put_element(head.row(offset + at), chunk);
  }
}

// Appends the old bytes xor the new ones to `changes`, unless it is null.
void patch_chunks(Keyspace& keys, const StringHead& head, StringPatch patch, std::string& chunk,
                  std::string* changes) {
  while (!patch.bytes.empty()) {
    const uint64_t within = patch.offset & (head.chunk_bytes() - 1);
    const std::string_view part = patch.bytes.substr(0, head.chunk_bytes() - within);
    const Joined row = head.row(patch.offset);
    chunk.assign(keys.view().element(row).value_or(""));
    if (chunk.size() < within + part.size()) chunk.resize(within + part.size());
    if (changes != nullptr) {
      changes->append(part);
      xor_into(changes->data() + changes->size() - part.size(),
               std::string_view(chunk).substr(within, part.size()));
    }
    part.copy(chunk.data() + within, part.size());
    keys.put_element(row, chunk);
    patch = {patch.offset + part.size(), patch.bytes.substr(part.size())};
  }
}

void remove_chunks(Keyspace& keys, const StringHead& head) {
  if (head.size > kChunksRemovedAtOnceMax * head.chunk_bytes()) {
    return abandon_body(keys, head.body);
  }
  const std::string prefix = head.prefix();
  std::vector<std::string> rows;
  keys.view().for_each_element(prefix, [&](std::string_view row, std::string_view) {
    if (!row.starts_with(prefix)) return false;
    rows.emplace_back(row);
    return true;
  });
  for (const std::string& row : rows) keys.erase_element(row);
}

StringValue value_with(storage::View& view, std::string_view head) {
  return {view, storage::Record{{storage::kChunkedString, {}, {}, 0}, head}};
}

}  // namespace

bool Keyspace::events_carry(uint64_t string_bytes) const {
  return string_bytes <= event_string_bytes_max(value_bytes_max_);
}

std::string_view Keyspace::store_in_chunks(std::string_view value) {
  const StringHead head{.body = new_body(), .size = value.size(), .chunk_bits = kWholeChunkBits};
  put_chunks(*this, head, value);
  head.encode(head_);
  return head_;
}

// The deltas so far belong to the string's old name or body, whose snapshot covers them.
std::string_view Keyspace::adopt_chunks(std::string_view stored, EventId id) {
  StringHead head = StringHead::decode(stored);
  head.end_deltas(id);
  head.encode(head_);
  return head_;
}

void Keyspace::put_long_string(std::string_view key, storage::KeyHeader header,
                               std::string_view value, EventId id, const Put& put) {
  const EventKind& event = put.event;
  const bool adopted = header.type == storage::kChunkedString;
  std::string_view stored = value;
  if (!put.new_chunks) stored = adopted ? adopt_chunks(value, id) : store_in_chunks(value);
  header.type = storage::kChunkedString;
  keys_.put(key, header, stored);
  weigh(key.size() + stored.size());
  const StringValue string = value_with(view_, stored);
  if (!events_carry(string.size())) return emit(id, event, key);
  if (!adopted) return emit(id, event, key, value);
  weigh(string.size());
  std::string buffer;
  emit(id, event, key, wants_events() ? string.whole(buffer) : "");
}

void Keyspace::put_in_parts(std::string_view key, const Old& old, uint64_t size, FillPart fill,
                            Put how) {
  constexpr uint64_t kPartBytes = uint64_t{16} << kWholeChunkBits;
  static_assert(event_string_bytes_max(0) >= kWholeRowBytesMax);
  std::string bytes;
  if (events_carry(size) || !feature_level().has_chunked_strings()) {
    bytes.resize(size);
    for (uint64_t at = 0; at < size; at += kPartBytes) {
      fill(at, std::span(bytes).subspan(at, std::min(kPartBytes, size - at)));
    }
    return put(key, old, bytes, how);
  }
  const StringHead head{.body = new_body(), .size = size, .chunk_bits = kWholeChunkBits};
  for (uint64_t at = 0; at < size; at += kPartBytes) {
    if (failed()) return;
    bytes.assign(std::min(kPartBytes, size - at), '\0');
    fill(at, bytes);
    put_chunks(*this, head, bytes, at);
  }
  head.encode(bytes);
  how.type = storage::kChunkedString;
  how.new_chunks = true;
  put(key, old, bytes, how);
}

std::string Keyspace::copy_chunks(std::string_view stored) {
  StringHead head = StringHead::decode(stored);
  const std::string from = head.prefix();
  head.body = new_body();
  const std::string to = head.prefix();
  view_.for_each_element(from, [&](std::string_view row, std::string_view chunk) {
    if (!row.starts_with(from)) return false;
    chunk_.assign(chunk);
    put_element(to + std::string(row.substr(from.size())), chunk_);
    return !failed();
  });
  head.encode(head_);
  return head_;
}

void Keyspace::patch(std::string_view key, const StringValue& old, const Patches& patches) {
  CHECK(transaction_ != nullptr);
  const uint64_t size = std::max(old.size(), patches.size_min);
  if (old.head() || (size > kPatchedRowBytesMax && feature_level().has_chunked_strings())) {
    return patch_long_string(key, old, patches);
  }
  chunk_.clear();
  old.append_to(chunk_);
  chunk_.resize(size);
  for (const StringPatch& patch : patches.list) {
    patch.bytes.copy(chunk_.data() + patch.offset, patch.bytes.size());
  }
  put(key, old.header(), chunk_,
      {.deadline = old.exists() ? old.header()->deadline : 0, .event = patches.event});
}

StringHead Keyspace::head_for_patches(const StringValue& old) {
  if (old.head()) return *old.head();
  StringHead head{.body = new_body(), .size = old.size()};
  std::string value;
  old.append_to(value);
  put_chunks(*this, head, value);
  return head;
}

void Keyspace::patch_long_string(std::string_view key, const StringValue& old,
                                 const Patches& patches) {
  StringHead head = head_for_patches(old);
  if (!old.exists()) announce_new(key);
  const EventId id = next_id();
  head.size = std::max(head.size, patches.size_min);
  head.note = patches.note;
  const bool carried = events_carry(head.size);
  const bool has_delta =
      carried && history_->recording() && history_->is_versioned(key) && !is_cached(key);
  delta_.clear();
  if (has_delta) {
    begin_delta(delta_, {head.body, head.last_delta, head.size});
  } else {
    keep_for_history(old);
    head.end_deltas(id);
  }
  for (const StringPatch& patch : patches.list) {
    if (has_delta) begin_change(delta_, patch.offset, patch.bytes.size());
    patch_chunks(*this, head, patch, chunk_, has_delta ? &delta_ : nullptr);
  }
  if (has_delta) count_delta(head, id);
  head.encode(head_);
  const UnixMillis deadline = old.exists() ? old.header()->deadline : 0;
  keys_.put(key, {storage::kChunkedString, id, created_for(key, old.header(), id), deadline},
            head_);
  weigh(key.size() + head_.size());
  note_previous(old.exists() ? Previous{Previous::Kind::kPrefix, deadline != 0,
                                        NumberBytes::varint(old.size())}
                             : Previous{Previous::Kind::kMissing});
  record(id, patches.event, key, std::nullopt, delta_);
  if (audit_ != nullptr) audit_->key_changed(id, patches.event, key);
  if (events_ == nullptr) return;
  std::string buffer;
  const bool told = carried && events_->wants_long_value(key);
  events_->add(id, patches.event, key,
               told ? std::optional(value_with(view_, head_).whole(buffer)) : std::nullopt);
}

void Keyspace::count_delta(StringHead& head, EventId id) {
  head.last_delta = id;
  head.delta_bytes += delta_.size() + kDeltaOverheadBytes;
  if (head.delta_bytes < std::max(head.size, kDeltaBytesBetweenSnapshotsMin)) return;
  head.encode(head_);
  keep_for_history(value_with(view_, head_));
  head.end_deltas(id);
}

void Keyspace::keep_for_history(const StringValue& string) {
  const std::optional<StringHead>& head = string.head();
  if (!head || head->last_delta == head->snapshot || !history_->holds(head->last_delta)) return;
  begin_snapshot(snapshot_, head->body, head->last_delta);
  string.append_to(snapshot_);
  snapshot_bytes_ += snapshot_.size();
}

void Keyspace::keep_for_history(const storage::Record& stored) {
  if (stored.header.type == storage::kChunkedString) keep_for_history(StringValue(view_, stored));
}

void Keyspace::leave_chunks(const storage::Record& stored, Value value) {
  const StringValue string(view_, stored);
  if (value == Value::kHidden) return abandon_body(*this, string.head()->body);
  keep_for_history(string);
  if (value == Value::kRemoved) remove_chunks(*this, *string.head());
}

}  // namespace kvorum::command
