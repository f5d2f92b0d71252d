// Previous, and the part of Keyspace that chooses what is recorded.

#include "state/previous.h"

#include <algorithm>

#include "base/bytes.h"
#include "state/collection/hash.h"
#include "state/collection/stored.h"
#include "state/history_values.h"
#include "state/keyspace.h"

namespace kvorum::command {

namespace {

// They limit what the removal of one key costs.
constexpr uint64_t kPreviousBytesMax = 8 << 20;
constexpr uint64_t kPreviousFieldsMax = 1 << 16;

}  // namespace

Previous Previous::stored_in(const HistoryEvent& event) {
  if (event.previous.empty()) return {};
  const auto head = static_cast<uint8_t>(event.previous.front());
  return {static_cast<Kind>(head / 2), head % 2 == 1, event.previous.substr(1)};
}

std::optional<EventId> Previous::change() const {
  if ((kind != Kind::kUnrecorded && kind != Kind::kSame) || content.empty()) return std::nullopt;
  ByteReader reader(content);
  return read_event_id(reader);
}

Previous Previous::of(const HistoryEvent& event, std::string& buffer) {
  const Previous stored = stored_in(event);
  if (stored.kind != Kind::kPrefix) return stored.kind <= Kind::kSame ? stored : Previous{};
  if (!event.value) return {};
  std::string_view value = *event.value;
  if (!event.delta.empty()) {
    toggle_delta(buffer.assign(value), event.delta);
    value = buffer;
  }
  return {Kind::kString, stored.had_deadline, value.substr(0, ByteReader(stored.content).varint())};
}

bool Keyspace::name_previous(std::string_view key, Previous::Kind kind,
                             const storage::KeyHeader& old) {
  if (!history_->names_previous(key)) return false;
  std::string id;
  ByteWriter writer(id);
  write_event_id(writer, old.modified);
  note_previous({kind, old.deadline != 0, id});
  return true;
}

// The history has no deadlines, so a value that loses its deadline could not be restored anyway.
void Keyspace::note_replaced(std::string_view key, const Old& old, UnixMillis new_deadline,
                             std::string_view new_string) {
  using enum Previous::Kind;
  if (history_->previous_room() == 0 || is_cached(key)) return;
  if (!old) return note_previous({kMissing});
  if (name_previous(key, kUnrecorded, *old)) return;
  if (old->deadline != 0 && old->deadline != new_deadline)
    return note_previous({kUnrecorded, true});
  const std::optional<storage::Record> record = view_.get(keys_.stored_name(key));
  if (!record) return;
  if (record->header.type == storage::ValueType::kString && !new_string.empty() &&
      new_string.size() <= kPreviousBytesMax && new_string.starts_with(record->value)) {
    return note_previous({kPrefix, old->deadline != 0, NumberBytes::varint(record->value.size())});
  }
  note_content(*record);
}

// Reading the chunks of a string ends the validity of its record.
void Keyspace::note_flushed(std::string_view key, const storage::Record& stored) {
  if (name_previous(key, Previous::Kind::kUnrecorded, stored.header))
    return keep_for_history(stored);
  if (stored.header.type != storage::kChunkedString) return note_content(stored);
  const std::string head(stored.value);
  const storage::Record copy{stored.header, head};
  keep_for_history(copy);
  note_content(copy);
}

void Keyspace::note_content(const storage::Record& stored) {
  using enum Previous::Kind;
  const bool had_deadline = stored.header.deadline != 0;
  const uint64_t room = std::min(history_->previous_room(), kPreviousBytesMax);
  if (room == 0) return;
  if (holds_string(stored)) {
    const StringValue string(view_, stored);
    std::string buffer;
    if (string.size() <= room) note_previous({kString, had_deadline, string.whole(buffer)});
    return;
  }
  if (stored.header.type != storage::ValueType::kHash) return;
  if (due_of(stored.value) != 0) return note_previous({kUnrecorded, true});
  Hash hash(*this, stored.value);
  if (hash.count() > kPreviousFieldsMax) return;
  // Scripts pay for their own reads only.
  const auto reads = script_.reads;
  std::string fields;
  uint64_t bytes = 0;
  hash.for_each_unordered([&](std::string_view name, const HashField& field) {
    bytes = fields.size() + name.size() + field.value.size();
    if (bytes > room) return false;
    ByteWriter writer(fields);
    writer.string(name);
    writer.string(field.value);
    return true;
  });
  script_.reads = reads;
  bytes <= room ? note_previous({kHash, had_deadline, fields}) : history_->use_previous_room(room);
}

}  // namespace kvorum::command
