// Reads stored changes for the front end: those that a large body names, and those for watches.

#include <algorithm>
#include <string>

#include "command/etcd/handlers.h"

namespace kvorum::command::mvcc {

namespace {

using etcd::Form;

constexpr size_t kSliceBytes = 512 << 10;
// Of one reply to a watch's query. Clients take messages of 4 MiB by default.
constexpr size_t kChangesBytes = 1 << 20;
constexpr uint64_t kChangesRows = 4096;
constexpr uint64_t kCopiedBytesPerRow = 1024;

// False if the value is gone.
bool append_key_value(Reader& reader, std::string& out, uint32_t tag, std::string_view key,
                      const Record& record) {
  reader.visit_rows(1 + record.value_bytes / kCopiedBytesPerRow);
  const std::optional<std::string_view> value = reader.value(record);
  if (value) key_value_of(key, record).append_to(out, tag, *value);
  return value.has_value();
}

// The fields of an Event. As in etcd, prev_kv is what the key was before the whole revision,
// and a compaction at that revision removes it.
class EventFields {
 public:
  EventFields(Reader& reader, const Change& change, bool with_previous)
      : reader_(reader), key_(change.key), record_(change.record) {
    if (with_previous && !record_.is_creation() && record_.revision() > reader.state().removable) {
      previous_ = reader.resolve(record_, record_.revision() - 1);
    }
  }

  const std::string& key() const { return key_; }
  const Record& record() const { return record_; }
  size_t own_size() const {
    return grpc::MessageWriter::number_size(etcd::field::event::kIsDelete,
                                            record_.is_deletion() ? 1 : 0) +
           key_value_of(key_, record_).field_size(etcd::field::event::kKv);
  }
  size_t previous_size() const {
    return previous_ ? key_value_of(key_, *previous_).field_size(etcd::field::event::kPrevKv) : 0;
  }
  bool append_to(std::string& out) const {
    namespace field = etcd::field::event;
    grpc::MessageWriter(out).flag(field::kIsDelete, record_.is_deletion());
    return append_key_value(reader_, out, field::kKv, key_, record_) &&
           (!previous_ || append_key_value(reader_, out, field::kPrevKv, key_, *previous_));
  }

 private:
  Reader& reader_;
  const std::string key_;
  const Record record_;
  std::optional<Record> previous_;
};

// False if a compaction has removed a part of it.
bool append_field(Reader& reader, std::string& out, const etcd::SliceQuery& query, EventId id) {
  std::optional<Change> change = reader.change(id);
  if (!change) return false;
  if (query.form == Form::kKeyValue || query.form == Form::kKeyOnly) {
    if (query.form == Form::kKeyOnly) change->record.value_bytes = 0;
    return append_key_value(reader, out, query.tag, std::string(change->key), change->record);
  }
  if (change->record.revision() < reader.state().removable) return false;
  const EventFields event(reader, *change, query.form == Form::kEventWithPrevious);
  grpc::MessageWriter(out).begin_nested(query.tag, event.own_size() + event.previous_size());
  return event.append_to(out);
}

// Collects whole revisions. Only if the first one alone is too large, it collects a part of that.
class ChangesRead {
 public:
  ChangesRead(Reader& reader, const etcd::ChangesQuery& query)
      : reader_(reader),
        query_(query),
        end_{std::min(query.through, static_cast<uint64_t>(reader.revision())) + 1, 0},
        next_(std::max(query.from, end_)) {}

  std::string run() {
    reader_.for_each_change(query_.from, [this](const Change& change) { return add(change); });
    return etcd::Changes{reader_.revision(), 0, next_}.encode_front().append(changes_);
  }

 private:
  bool stop_at(EventId next) {
    next_ = next;
    return false;
  }

  bool add(const Change& change) {
    const EventId id = change.record.id;
    if (id >= end_) return false;
    const bool is_first_revision = id.revision == query_.from.revision;
    if (id.change == 0) revision_begin_ = changes_.size();
    if (!is_first_revision && is_large_) return stop_at(id);
    const auto has_key = [&](const etcd::KeyRange& range) { return range.contains(change.key); };
    std::optional<EventFields> event;
    if (query_.ranges.empty() || std::ranges::any_of(query_.ranges, has_key)) {
      event.emplace(reader_, change, query_.with_previous);
    }
    const size_t bytes = event ? event->own_size() + event->previous_size() : 0;
    const bool is_full = ++rows_ > kChangesRows || changes_.size() > kChangesBytes;
    if (!is_first_revision && (is_full || changes_.size() + bytes > kChangesBytes)) {
      changes_.resize(revision_begin_);
      return stop_at({id.revision, 0});
    }
    if (is_full) return stop_at(id);
    is_large_ |= changes_.size() + bytes > kChangesBytes;
    if (!event) return true;
    content_.clear();
    if (!is_large_) event->append_to(content_);
    etcd::Changes::Change{id,
                          event->key(),
                          event->record().is_deletion(),
                          event->own_size(),
                          event->previous_size(),
                          content_}
        .append_to(changes_);
    return true;
  }

  Reader& reader_;
  const etcd::ChangesQuery& query_;
  const EventId end_;
  EventId next_;
  bool is_large_ = query_.from.change != 0;
  uint64_t rows_ = 0;
  size_t revision_begin_ = 0;  // in `changes_`
  std::string changes_;
  std::string content_;
};

}  // namespace

etcd::Checked<std::string> read_slice(Reader& reader, const etcd::SliceQuery& query) {
  etcd::Slice slice{0, query.revision_before, {}};
  std::string fields;
  ByteReader ids(query.ids);
  while (fields.size() < kSliceBytes && !reader.is_exhausted()) {
    const EventId id = etcd::read_change_id(ids, slice.last_revision);
    if (!ids.ok()) break;
    if (!append_field(reader, fields, query, id)) return tl::unexpected(etcd::Fault::kCompacted);
    slice.id_bytes = query.ids.size() - ids.rest().size();
    slice.last_revision = id.revision;
  }
  slice.fields = fields;
  return slice.encode();
}

// A watch that began above the floor may go on below it, until the changes are really removed.
etcd::Checked<std::string> read_changes(Reader& reader, const etcd::ChangesQuery& query) {
  const State& state = reader.state();
  if (static_cast<int64_t>(query.from.revision) < std::max(state.removable, state.imported + 1)) {
    return etcd::Changes{reader.revision(), state.watch_floor(), query.from}.encode_front();
  }
  return ChangesRead(reader, query).run();
}

}  // namespace kvorum::command::mvcc
