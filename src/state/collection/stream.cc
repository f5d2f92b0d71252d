#include "state/collection/stream.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/check.h"
#include "resp/quoting.h"
#include "state/collection/due_work.h"
#include "state/collection/packed.h"
#include "state/collection/stored.h"

namespace kvorum::command {
namespace {

constexpr char kEntries = 'e';
// More than these are removed later, in steps.
constexpr uint64_t kRemovedAtOnceMax = 1000;

Stream::Head read_head(const LargeCollection& large) {
  ByteReader reader(large.rest);
  Stream::Head head;
  head.length = large.count;
  head.first = read_stream_id(reader);
  head.last = read_stream_id(reader);
  head.max_deleted = read_stream_id(reader);
  head.added = reader.varint();
  head.era = static_cast<uint32_t>(reader.varint());
  head.groups = reader.varint();
  head.groups_made = static_cast<uint32_t>(reader.varint());
  if (!reader.done()) head.blocks = StreamBlocks::State::read(reader);
  CHECK(reader.done(), "a stream without its head");
  return head;
}

void write_head(const Stream::Head& head, std::string& stored) {
  ByteWriter writer(stored);
  write_stream_id(writer, head.first);
  write_stream_id(writer, head.last);
  write_stream_id(writer, head.max_deleted);
  writer.varint(head.added);
  writer.varint(head.era);
  writer.varint(head.groups);
  writer.varint(head.groups_made);
  if (!head.blocks.empty()) head.blocks.write(writer);
}

// About what they take in a row or an event.
size_t bytes_of_words(std::span<const std::string_view> words) {
  size_t bytes = 1;
  for (const std::string_view word : words) bytes += word.size() + 3;
  return bytes;
}

}  // namespace

Stream::Stream(Keyspace& keys, std::string_view stored) : keys_(keys) {
  if (stored.empty()) return;
  const std::optional<LargeCollection> large = read_large(stored);
  CHECK(large, "a stream without a body");
  head_ = read_head(*large);
  body_.emplace(keys, large->body);
}

StreamId Stream::top() {
  StreamId top;
  for_each_back({}, kStreamIdMax, [&top](StreamId id, std::string_view) {
    top = id;
    return false;
  });
  return top;
}

bool Stream::contains(StreamId id) {
  return head_.length > 0 && id >= head_.first && body_->find(kEntries, entry_row(id));
}

uint64_t Stream::bytes_of(StreamId id) {
  uint64_t bytes = 0;
  for_each(id, id, [&bytes](StreamId, std::string_view fields) {
    bytes = fields.size();
    return false;
  });
  return bytes;
}

uint64_t Stream::count_between(StreamId from, StreamId end) {
  if (head_.length == 0) return 0;
  return body_->count(kEntries, entry_row(std::max(from, head_.first)), entry_row(end));
}

std::optional<StreamId> Stream::id_after(uint64_t entries) {
  const std::optional<std::string> row =
      body_->key_after(kEntries, entry_row(head_.first), entries);
  if (!row) return std::nullopt;
  return stream_id_in(std::string_view(*row).substr(sizeof(head_.era)));
}

void Stream::for_each(StreamId from, StreamId to, const Visit& visit) {
  if (head_.length == 0) return;
  const NumberBytes era = era_row();
  const Joined start = entry_row(std::max(from, head_.first));
  body_->for_each(kEntries, start, [&](std::string_view row, std::string_view fields) {
    if (!row.starts_with(era)) return false;
    const StreamId id = stream_id_in(row.substr(sizeof(head_.era)));
    return id <= to && visit(id, fields);
  });
}

void Stream::for_each_back(StreamId from, StreamId to, const Visit& visit) {
  if (head_.length == 0) return;
  const NumberBytes era = era_row();
  from = std::max(from, head_.first);
  const Joined end(entry_row(to), NumberBytes::u8(0));  // so that `to` is included
  body_->for_each_back(kEntries, end, [&](std::string_view row, std::string_view fields) {
    if (!row.starts_with(era)) return false;
    const StreamId id = stream_id_in(row.substr(sizeof(head_.era)));
    return id >= from && visit(id, fields);
  });
}

StreamWriter::StreamWriter(Keyspace& keys, std::string_view stored) : Stream(keys, stored) {
  if (!body_) body_.emplace(keys, keys.new_body());
}

void StreamWriter::put(StreamId id, std::span<const std::string_view> fields) {
  if (keys_.feature_level().has_redis_layouts()) blocks().add(id, fields);
  std::string row;
  row.reserve(bytes_of_words(fields));
  ByteWriter(row).varint(fields.size());
  for (const std::string_view word : fields) append_packed(row, word);
  body_->put(kEntries, entry_row(id), row);
  if (head_.length == 0) head_.first = id;
  ++head_.length;
  ++head_.added;
  head_.last = id;
}

void StreamWriter::put_ids(StreamId last, uint64_t added, StreamId max_deleted) {
  // Rows that are still to be removed must not meet new ones.
  if (last < head_.last && head_.length == 0) ++head_.era;
  head_.last = last;
  head_.added = added;
  head_.max_deleted = max_deleted;
}

uint32_t StreamWriter::add_group() {
  ++head_.groups;
  return head_.groups_made++;
}

void StreamWriter::remove_group() {
  --head_.groups;
}

std::string StreamWriter::stored() const {
  constexpr size_t kHeadBytes = 80;
  std::string stored =
      write_large({.body = body_->id(), .count = head_.length, .rest = {}}, kHeadBytes);
  write_head(head_, stored);
  return stored;
}

StreamEdit::StreamEdit(Keyspace& keys, std::string_view key,
                       const std::optional<storage::Record>& record)
    : StreamWriter(keys, record ? record->value : std::string_view()),
      key_(key),
      edit_(keys, key, storage::ValueType::kStream, record) {}

void StreamEdit::add(StreamId id, std::span<const std::string_view> fields) {
  put(id, fields);
  std::string detail = id.to_string();
  detail.reserve(detail.size() + bytes_of_words(fields));
  for (const std::string_view word : fields) {
    detail.push_back(' ');
    resp::append_word(detail, word);
  }
  edit_.tell(events::kXAdd, detail);
}

bool StreamEdit::remove(StreamId id) {
  if (!contains(id)) return false;
  body_->erase(kEntries, entry_row(id));
  --head_.length;
  if (head_.length == 0) {
    head_.first = {};
  } else if (id == head_.first) {
    for_each(id, kStreamIdMax, [this](StreamId next, std::string_view) {
      head_.first = next;
      return false;
    });
  }
  blocks().removed(id);
  head_.max_deleted = std::max(head_.max_deleted, id);
  edit_.tell(events::kXDel, id.to_string());
  return true;
}

uint64_t StreamEdit::trim(const StreamTrim& rule) {
  uint64_t most = head_.length;
  if (rule.length_max) most -= std::min(most, *rule.length_max);
  if (rule.id_min && *rule.id_min <= head_.first) most = 0;
  // As in Redis, an entry that XDEL has removed still keeps its block.
  const bool keeps_block = rule.approximate && rule.id_min && head_.blocks.open_entries > 0 &&
                           head_.blocks.open.last >= *rule.id_min &&
                           head_.max_deleted >= head_.blocks.open.last;
  if (keeps_block) most = std::min(most, head_.length - 1);
  if (most == 0) return 0;
  const bool all = most == head_.length && (!rule.id_min || top() < *rule.id_min);
  if (rule.removed_max != 0) most = std::min(most, rule.removed_max);
  if (all && most == head_.length) {
    const std::optional<StreamId> end = top().next();
    remove_all();
    edit_.tell(events::kXTrim, end ? std::optional(end->to_string()) : std::nullopt);
    return most;
  }
  const Cut cut = find_cut(rule, most);
  if (cut.entries == 0) return 0;
  remove_before(cut);
  edit_.tell(events::kXTrim, cut.first.to_string());
  return cut.entries;
}

uint64_t StreamEdit::trim_if(const StreamTrim& rule, StreamId last,
                             const FunctionRef<bool(StreamId)>& may_remove) {
  uint64_t most = head_.length - std::min(head_.length, rule.length_max.value_or(0));
  if (rule.removed_max != 0) most = std::min(most, rule.removed_max);
  if (most == 0 || (rule.id_min && *rule.id_min <= head_.first)) return 0;
  if (rule.id_min) last = std::min(last, *rule.id_min->previous());
  uint64_t oldest = 0;
  for_each({}, last,
           [&](StreamId id, std::string_view) { return may_remove(id) && ++oldest < most; });
  uint64_t removed = trim({.length_max = head_.length - oldest, .id_min = {}});
  if (removed == most) return removed;
  // The first entry stays. Watchers need an event for each gap after it, while Redis' keyspace
  // notifications only report the trim.
  for_each({}, last, [&](StreamId id, std::string_view) {
    if (id == head_.first || !may_remove(id)) return true;
    if (removed == 0) edit_.tell(events::kXTrim, head_.first.to_string());
    body_->erase(kEntries, entry_row(id));
    --head_.length;
    blocks().removed(id);
    keys_.tell(events::repeated(events::kXDel), key_, id.to_string());
    return ++removed < most;
  });
  return removed;
}

// Counts the entries that remain, in case they are fewer than those to remove. nullopt: they are
// too many.
std::optional<StreamEdit::Cut> StreamEdit::find_cut_from_end(const StreamTrim& rule) {
  Cut cut{.entries = head_.length, .first = {}};
  const uint64_t kept_max = keys_.size_limits().trimmed_entries_max;
  bool found = false;
  for_each_back({}, kStreamIdMax, [&](StreamId id, std::string_view) {
    const uint64_t kept = head_.length - cut.entries;
    found = (rule.id_min && id < *rule.id_min) || (rule.length_max && kept == *rule.length_max);
    if (found || kept == kept_max) return false;
    cut = {cut.entries - 1, id};
    return true;
  });
  return found ? std::optional(cut) : std::nullopt;
}

// At least one entry remains.
StreamEdit::Cut StreamEdit::find_cut(const StreamTrim& rule, uint64_t most) {
  const uint64_t trimmed_max = keys_.size_limits().trimmed_entries_max;
  if (most > trimmed_max) {
    const std::optional<Cut> cut = rule.approximate ? std::nullopt : find_cut_from_end(rule);
    if (cut) return *cut;
    most = trimmed_max;
  }
  uint64_t entries = most;
  if (rule.id_min && most == head_.length) {
    entries = count_between(head_.first, *rule.id_min);
  } else if (rule.id_min) {
    // Counting could go far beyond `most`.
    entries = 0;
    for_each(head_.first, *rule.id_min->previous(),
             [&](StreamId, std::string_view) { return ++entries < most; });
  }
  if (rule.approximate) entries = blocks().whole(entries, rule.id_min);
  if (entries == 0) return {};
  const std::optional<StreamId> first = id_after(entries);
  return first ? Cut{entries, *first} : Cut{};
}

void StreamEdit::remove_before(const Cut& cut) {
  if (cut.entries > kRemovedAtOnceMax) {
    abandon_rows(keys_, body_->row(kEntries, entry_row(head_.first)),
                 body_->row(kEntries, entry_row(cut.first)));
  } else {
    for_each(head_.first, *cut.first.previous(), [this](StreamId id, std::string_view) {
      body_->erase(kEntries, entry_row(id));
      return true;
    });
  }
  head_.length -= cut.entries;
  head_.first = cut.first;
  blocks().removed_oldest(cut.entries > kRemovedAtOnceMax);
}

void StreamEdit::remove_all() {
  const bool many = head_.length > kRemovedAtOnceMax;
  if (many) {
    abandon_rows(keys_, body_->row(kEntries, era_row()),
                 body_->row(kEntries, NumberBytes::u32_be(head_.era + 1)));
  } else {
    for_each({}, kStreamIdMax, [this](StreamId id, std::string_view) {
      body_->erase(kEntries, entry_row(id));
      return true;
    });
  }
  head_.length = 0;
  head_.first = {};
  blocks().removed_oldest(many);
  if (many) ++head_.era;
}

void StreamEdit::set_ids(StreamId last, std::optional<uint64_t> added,
                         std::optional<StreamId> max_deleted) {
  put_ids(last, added.value_or(head_.added), max_deleted.value_or(head_.max_deleted));
  edit_.tell(events::kXSetId, last.to_string());
}

void StreamEdit::finish() {
  edit_.finish(stored(), false);
}

}  // namespace kvorum::command
