#include "state/history_values.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/check.h"
#include "state/history.h"
#include "state/key_store.h"
#include "state/string_value.h"

namespace kvorum::command {
namespace {

// Besides the value that was rebuilt last.
constexpr size_t kKnownValueBytesMax = 16 << 20;

DeltaHead read_delta_head(ByteReader& reader) {
  return {read_event_id(reader), read_event_id(reader), reader.varint()};
}

DeltaHead head_of_delta(std::string_view delta) {
  ByteReader reader(delta);
  return read_delta_head(reader);
}

}  // namespace

void toggle_delta(std::string& value, std::string_view delta) {
  ByteReader reader(delta);
  read_delta_head(reader);
  while (!reader.done()) {
    const uint64_t offset = reader.varint();
    const std::string_view bytes = reader.string();
    CHECK(reader.ok() && offset <= value.size() && bytes.size() <= value.size() - offset,
          "a delta in the event history is damaged");
    xor_into(value.data() + offset, bytes);
  }
}

void begin_delta(std::string& out, const DeltaHead& head) {
  ByteWriter writer(out);
  write_event_id(writer, head.body);
  write_event_id(writer, head.previous);
  writer.varint(head.size);
}

void begin_change(std::string& out, uint64_t offset, uint64_t bytes) {
  ByteWriter writer(out);
  writer.varint(offset);
  writer.varint(bytes);
}

void begin_snapshot(std::string& out, EventId body, EventId last_delta) {
  out.clear();
  ByteWriter writer(out);
  write_event_id(writer, body);
  write_event_id(writer, last_delta);
}

void xor_into(char* target, std::string_view bytes) {
  size_t at = 0;
  for (; bytes.size() - at >= sizeof(uint64_t); at += sizeof(uint64_t)) {
    put_u64_le(target + at, get_u64_le(target + at) ^ get_u64_le(bytes.data() + at));
  }
  for (; at < bytes.size(); ++at) target[at] = static_cast<char>(target[at] ^ bytes[at]);
}

struct HistoryValues::Source {
  storage::View& view;
  const storage::Reader& reader;
  size_t& budget;

  void charge(size_t bytes) { budget -= std::min(budget, bytes); }

  // Visits the events of the row that holds `id`, up to this one.
  template <class Visit>
  void for_each_up_to(EventId id, const Visit& visit) {
    view.for_each_history(just_before(id), [&](EventId first, std::string_view row) {
      HistoryRowReader events(first, row);
      if (events.last() < id) return true;
      if (!reader.consistent()) return false;
      charge(row.size());
      for (HistoryEvent event; events.next(event) && event.id <= id;) visit(event);
      return false;
    });
  }

  // Undoes the deltas from `at` back to the one after `wanted`. False: a row is missing.
  bool undo(std::string& value, Version wanted, EventId at) {
    while (at > wanted.second) {
      std::optional<EventId> previous;
      for_each_up_to(at, [&](const HistoryEvent& event) {
        if (event.delta.empty() || event.id <= wanted.second) return;
        const DeltaHead head = head_of_delta(event.delta);
        if (head.body != wanted.first) return;
        toggle_delta(value, event.delta);
        if (!previous) previous = head.previous;
      });
      if (!previous) return false;
      at = *previous;
    }
    return at == wanted.second;
  }
};

std::optional<std::string_view> HistoryValues::value_of(const HistoryEvent& event,
                                                        storage::View& view,
                                                        const storage::Reader& reader,
                                                        size_t& budget) {
  Source source{view, reader, budget};
  const DeltaHead head = head_of_delta(event.delta);
  const Version wanted{head.body, event.id};
  std::optional<std::string> value = from_neighbour(wanted, event.delta);
  if (!value) value = from_later(event, head.body, source);
  if (!value) return std::nullopt;
  source.charge(head.size);
  value->resize(head.size);
  while (known_bytes_ > kKnownValueBytesMax) take(known_.begin());
  Known& known = known_[wanted] = {*std::move(value), std::string(event.delta)};
  known_bytes_ += known.value.size() + known.delta.size();
  return known.value;
}

HistoryValues::Known HistoryValues::take(std::map<Version, Known>::iterator known) {
  known_bytes_ -= known->second.value.size() + known->second.delta.size();
  return std::move(known_.extract(known).mapped());
}

std::optional<std::string> HistoryValues::from_neighbour(Version wanted, std::string_view delta) {
  if (const auto same = known_.find(wanted); same != known_.end()) return take(same).value;
  const DeltaHead head = head_of_delta(delta);
  if (const auto before = known_.find({head.body, head.previous}); before != known_.end()) {
    std::string value = take(before).value;
    value.resize(head.size);
    toggle_delta(value, delta);
    return value;
  }
  const auto after = known_.upper_bound(wanted);
  if (after == known_.end() || after->first.first != head.body ||
      head_of_delta(after->second.delta).previous != wanted.second) {
    return std::nullopt;
  }
  Known known = take(after);
  toggle_delta(known.value, known.delta);
  return std::move(known.value);
}

std::optional<std::string> HistoryValues::from_later(const HistoryEvent& event, EventId body,
                                                     Source& source) {
  const Version wanted{body, event.id};
  const std::optional<storage::Record> stored = KeyStore(source.view).stored(event.key);
  const bool chunked = stored && stored->header.type == storage::kChunkedString;
  const StringValue string(source.view, chunked ? stored : std::nullopt);
  const std::optional<StringHead>& head = string.head();
  std::string value;
  std::optional<EventId> at;
  if (head && head->body == body && head->snapshot < event.id && event.id <= head->last_delta) {
    string.append_to(value);
    at = head->last_delta;
  } else if (search_snapshot(wanted, source)) {
    at = load_snapshot(wanted, source, value);
  } else if (source.budget == 0) {
    return std::nullopt;
  }
  const bool rebuilt = at && source.undo(value, wanted, *at);
  if (!source.reader.consistent()) return std::nullopt;
  CHECK(rebuilt, "the event history is damaged: the value of {} is missing", event.id);
  return value;
}

// Returns the last delta that the snapshot contains.
std::optional<EventId> HistoryValues::load_snapshot(Version wanted, Source& source,
                                                    std::string& value) {
  const EventId carrier = snapshots_.lower_bound(wanted)->second;
  std::optional<EventId> at;
  source.for_each_up_to(carrier, [&](const HistoryEvent& event) {
    if (event.id != carrier) return;
    ByteReader reader(event.snapshot);
    read_event_id(reader);
    at = read_event_id(reader);
    value = reader.rest();
  });
  return at;
}

// Extends the index until it has the first snapshot at or after `wanted`. Each call reads at least
// one row, whatever the budget.
bool HistoryValues::search_snapshot(Version wanted, Source& source) {
  if (!indexed_from_) {
    indexed_from_ = wanted.second;
    indexed_through_ = just_before(wanted.second);
  }
  if (*indexed_from_ > wanted.second) {
    source.view.for_each_history_back(*indexed_from_, [&](EventId first, std::string_view row) {
      if (!index_row(first, row, source)) return false;
      indexed_from_ = first;
      return first > wanted.second && source.budget > 0;
    });
    if (*indexed_from_ > wanted.second) return false;
  }
  const auto found = [&] {
    const auto next = snapshots_.lower_bound(wanted);
    return next != snapshots_.end() && next->first.first == wanted.first;
  };
  if (found()) return true;
  const EventId floor = source.view.applied_state().history.floor;
  std::erase_if(snapshots_, [floor](const auto& snapshot) { return snapshot.second <= floor; });
  indexed_through_ = std::max(indexed_through_, floor);
  source.view.for_each_history(indexed_through_, [&](EventId first, std::string_view row) {
    const EventId last = HistoryRowReader(first, row).last();
    if (last <= indexed_through_) return true;
    if (!index_row(first, row, source)) return false;
    indexed_through_ = last;
    return !found() && source.budget > 0;
  });
  return found();
}

// False: the view was lost, so rows before this one may have been left out.
bool HistoryValues::index_row(EventId first, std::string_view row, Source& source) {
  if (!source.reader.consistent()) return false;
  source.charge(row.size());
  HistoryRowReader events(first, row);
  for (HistoryEvent event; events.next(event);) {
    if (event.snapshot.empty()) continue;
    ByteReader reader(event.snapshot);
    const EventId body = read_event_id(reader);
    snapshots_[{body, read_event_id(reader)}] = event.id;
  }
  return true;
}

}  // namespace kvorum::command
