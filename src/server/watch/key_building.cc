#include "server/watch/key_building.h"

#include "base/bytes.h"
#include "base/parse_number.h"
#include "base/split.h"
#include "resp/quoting.h"
#include "resp/real_text.h"
#include "state/collection/hash.h"
#include "state/collection/list.h"
#include "state/collection/packed.h"
#include "state/collection/sorted_set.h"
#include "state/collection/stream.h"
#include "state/string_value.h"

namespace kvorum::server {

namespace {

namespace kinds = command::events;

uint64_t take_index(std::string_view& value) {
  return parse_number<uint64_t>(take_until(value, ' ')).value_or(0);
}

}  // namespace

bool BuildingSlice::tell(const command::HistoryEvent& event) {
  if (!reader.consistent()) return false;
  spend(event.key.size() + event.value.value_or("").size());
  send(event);
  return true;
}

bool KeyBuilding::tell(const command::EventKind& kind, std::optional<std::string_view> value,
                       BuildingSlice& slice) const {
  return slice.tell({.id = modified_, .kind = &kind, .key = key_, .value = value});
}

bool KeyBuilding::advance(const storage::Record& record, uint64_t string_bytes_max,
                          BuildingSlice& slice) {
  using enum storage::ValueType;
  const storage::KeyHeader header = record.header;
  modified_ = header.modified;
  bool complete = false;
  if (command::holds_string(record)) {
    complete = tell_string(record, string_bytes_max, slice);
  } else {
    const std::string stored(record.value);  // reading the elements ends the record's validity
    complete = header.type == kHash   ? tell_hash(stored, slice)
               : header.type == kSet  ? tell_set(stored, slice)
               : header.type == kZset ? tell_sorted_set(stored, slice)
               : header.type == kList ? tell_list(stored, slice)
                                      : tell_stream(stored, slice);
  }
  // A walk through a lost view ends early.
  if (!complete || !slice.reader.consistent()) return false;
  return header.deadline == 0 || tell(kinds::kExpire, std::nullopt, slice);
}

bool KeyBuilding::tell_string(const storage::Record& record, uint64_t bytes_max,
                              BuildingSlice& slice) const {
  const command::StringValue string(slice.keys.view(), record);
  if (string.size() > bytes_max) return tell(kinds::kSet, std::nullopt, slice);
  std::string buffer;
  return tell(kinds::kSet, string.whole(buffer), slice);
}

// For a large collection, whose members come in the order of their places. If it returns true, the
// next slice begins with `member`.
bool KeyBuilding::ends_slice(std::string_view member, const BuildingSlice& slice) {
  if (slice.budget > 0 || !slice.reader.consistent()) return false;
  const uint64_t place = command::place_of_member(member);
  return std::exchange(place_, place) != place;
}

bool KeyBuilding::tell_hash(std::string_view stored, BuildingSlice& slice) {
  command::Hash hash(slice.keys, stored);
  bool goes_on = true;
  std::string detail;
  hash.scan(place_, UINT64_MAX, [&](std::string_view name, const command::HashField& field) {
    if (hash.is_large() && ends_slice(name, slice)) return goes_on = false;
    detail.clear();
    resp::append_word(detail, name);
    const size_t name_bytes = detail.size();
    detail.append(" ").append(field.value);
    return goes_on = tell(kinds::kHSet, detail, slice) &&
                     (field.deadline == 0 ||
                      tell(kinds::kHExpire, std::string_view(detail).substr(0, name_bytes), slice));
  });
  return goes_on;
}

bool KeyBuilding::tell_set(std::string_view stored, BuildingSlice& slice) {
  command::Elements set(slice.keys, stored, command::Elements::Kind::kSet);
  bool goes_on = true;
  set.scan(place_, UINT64_MAX, [&](std::string_view member, std::string_view) {
    if (set.is_large() && ends_slice(member, slice)) return goes_on = false;
    return goes_on = tell(kinds::kSAdd, member, slice);
  });
  return goes_on;
}

bool KeyBuilding::tell_sorted_set(std::string_view stored, BuildingSlice& slice) {
  command::SortedSet set(slice.keys, stored);
  bool goes_on = true;
  set.scan(place_, UINT64_MAX, [&](std::string_view member, double score) {
    if (set.is_large() && ends_slice(member, slice)) return goes_on = false;
    return goes_on = tell(kinds::kZAdd, resp::real_text(score).append(" ").append(member), slice);
  });
  return goes_on;
}

bool KeyBuilding::tell_list(std::string_view stored, BuildingSlice& slice) {
  command::List list(slice.keys, stored);
  length_ = list.count();
  if (sent_ >= length_) return true;
  list.for_each(sent_, [&](uint64_t, std::string_view element) {
    if (!tell(kinds::kRPush, element, slice)) return false;
    ++sent_;
    return slice.budget > 0;
  });
  return sent_ == length_;
}

bool KeyBuilding::tell_stream(std::string_view stored, BuildingSlice& slice) {
  command::Stream stream(slice.keys, stored);
  bool goes_on = true;
  const auto tell_entry = [&](command::StreamId id, std::string_view fields) {
    std::string detail = id.to_string();
    ByteReader row(fields);
    row.varint();  // the number of words
    for (command::PackedReader words(row.rest()); !words.done();) {
      resp::append_word(detail.append(" "), words.next());
    }
    if (!tell(kinds::kXAdd, detail, slice)) return goes_on = false;
    entry_ = id;
    return goes_on = slice.budget > 0;
  };
  if (const std::optional<command::StreamId> next = entry_.next()) {
    stream.for_each(*next, command::kStreamIdMax, tell_entry);
  }
  if (!goes_on) return false;
  // Without entries, nothing else would show that the stream exists.
  const command::StreamId last = stream.head().last;
  return (stream.length() > 0 && last == entry_) || tell(kinds::kXSetId, last.to_string(), slice);
}

// A change of a field or member does no harm if a later slice repeats it.
bool KeyBuilding::follow(const command::HistoryEvent& event) {
  const command::EventKind& kind = kinds::first_of(*event.kind);
  std::string_view value = event.value.value_or("");
  if (kind.notify == command::NotifyClass::kList) return follow_list(kind.number, value);
  if (kind.number != kinds::kXAdd.number) return true;
  // XSETID allows ids again that a slice has already passed.
  return command::parse_stream_id(take_until(value, ' ')) <= entry_;
}

bool KeyBuilding::follow_list(uint8_t kind, std::string_view value) {
  if (kind == kinds::kLTrim.number) {
    const uint64_t first = take_index(value);
    const uint64_t end = take_index(value) + 1;
    const bool has_any = sent_ > 0;
    length_ = end - first;
    sent_ = std::max(std::min(sent_, end), first) - first;
    return has_any;
  }
  if (kind == kinds::kRPush.number) {
    ++length_;
    return false;
  }
  const bool at_front = kind == kinds::kLPush.number || kind == kinds::kLPop.number;
  const uint64_t index = at_front                      ? 0
                         : kind == kinds::kRPop.number ? length_ - 1
                                                       : take_index(value);
  const bool is_known = index < sent_;
  if (kind == kinds::kLPush.number || kind == kinds::kLInsert.number) {
    ++length_;
    sent_ += is_known ? 1 : 0;
  } else if (kind != kinds::kLSet.number) {
    --length_;
    sent_ -= is_known ? 1 : 0;
  }
  return is_known;
}

}  // namespace kvorum::server
