#include "server/watch/history_scan.h"

#include <algorithm>

#include "base/check.h"
#include "state/cache/caches.h"
#include "state/databases.h"

namespace kvorum::server {

namespace {

// Calls `visit` for every event of a row until it returns false. Returns false in this case.
template <class Visit>
bool for_each_event(EventId first, std::string_view row, const Visit& visit) {
  command::HistoryRowReader reader(first, row);
  command::HistoryEvent event;
  while (reader.next(event)) {
    if (!visit(event)) return false;
  }
  CHECK(reader.ok(), "a row of the event history is damaged");
  return true;
}

}  // namespace

struct HistoryScan::Slice {
  storage::View& view;
  const storage::Reader& reader;
  size_t& budget;
  const Take& take;
  const NeedsValue& needs_value;
  Values& values;
  command::Present present;
  command::Caches caches;
  bool rebuilt_any = false;
  bool ended = false;  // no further events are wanted
  bool cut = false;    // the rest is left for a newer view
  std::optional<command::Databases> databases = {};
  std::optional<command::KeyStore> keys = {};

  // False if no further events are wanted, or if this one is left for a newer view.
  bool pass(const command::HistoryEvent& event) {
    if (event.id <= caches.floor_of(command::split_key(event.key).database)) return true;
    if (command::CurrentValues::may_complete(event) && (!needs_value || needs_value(event.key)))
      return pass_completed(event);
    if (event.delta.empty()) return pass_qualified(event);
    if (needs_value && !needs_value(event.key)) return take(event);
    command::HistoryEvent whole = event;
    if (budget > 0 || !rebuilt_any)
      whole.value = values.rebuilt.value_of(event, view, reader, budget);
    rebuilt_any = true;
    cut = !whole.value;
    return !cut && take(whole);
  }

  bool pass_completed(command::HistoryEvent event) {
    if (!keys) keys.emplace(view);
    cut = (budget == 0 && rebuilt_any) ||
          !values.current.complete(event, {view, *keys, reader, present, budget});
    rebuilt_any = true;
    return !cut && pass_qualified(event);
  }

  // The rows of earlier versions do not have their keys qualified.
  bool pass_qualified(const command::HistoryEvent& event) {
    if (!command::is_qualified(event.key)) return take(event);
    if (!databases) databases = command::Databases::read(view);
    if (!databases->is_plain_event(event.id, event.key)) return take(event);
    const std::string key = command::qualify(0, event.key);
    command::HistoryEvent qualified = event;
    qualified.key = key;
    return take(qualified);
  }

  // Whether the next row may be read. Not if the budget is used up, or if the view is no longer
  // consistent and may lack rows.
  bool begin_row(size_t bytes) {
    cut = budget == 0 || !reader.consistent();
    if (!cut) budget -= std::min(budget, bytes);
    return !cut;
  }
  Stop stop() const {
    if (ended) return Stop::kEnd;
    return cut || !reader.consistent() ? Stop::kBudget : Stop::kEnd;
  }
};

HistoryScan::HistoryScan(bool forwards, EventId from, EventId through,
                         std::optional<EventId> needed)
    : forwards_(forwards),
      position_(forwards ? from : through.next()),
      from_(from),
      through_(through),
      needed_(needed) {}

bool is_beyond(EventId id, const storage::AppliedState& state) {
  if (id <= state.history.last || id.revision == 0) return false;
  if (id.revision > state.revision) return true;
  return id.change != 0 && id.change != UINT32_MAX;
}

EventId history_floor(storage::View& view, uint32_t database) {
  const EventId floor = command::Caches::read(view).floor_of(database);
  return std::max(floor, view.applied_state().history.floor);
}

std::string compacted_error(storage::View& view, uint32_t database) {
  const EventId floor = history_floor(view, database);
  const command::CacheRules rules = command::Caches::read(view).rules;
  if (!rules.is_cache(database)) return fmt::format("COMPACTED oldest id is {}", floor);
  return fmt::format(
      "COMPACTED oldest id is {0} because a cache ({1}) keeps no history, whatever "
      "watch.history.max_bytes is: watch with @state, or from @now and read the keys again. "
      "Changes are missing up to {0}",
      floor, rules.own_limit(database) != nullptr ? "cache.databases" : "maxmemory-policy");
}

command::Present present_of(const Config& config, UnixMillis now) {
  return {now, command::event_string_bytes_max(config.storage.max_value_bytes)};
}

EventId HistoryScan::floor_in(storage::View& view) const {
  return database_ ? history_floor(view, *database_) : view.applied_state().history.floor;
}

HistoryScan HistoryScan::forward(EventId after, EventId through, std::optional<EventId> needed) {
  return {true, after, through, needed};
}

HistoryScan HistoryScan::backward(EventId from, EventId through, std::optional<EventId> needed) {
  return {false, from, through, needed};
}

void HistoryScan::extend(EventId id) {
  CHECK(forwards_);
  through_ = std::max(through_, id);
}

bool HistoryScan::skip(EventId floor) {
  if (position_ >= floor) return true;
  if (needed_ && *needed_ < floor) return false;
  position_ = floor_ = floor;
  return true;
}

HistoryScan::Stop HistoryScan::advance(storage::View& view, const storage::Reader& reader,
                                       size_t& budget, const Take& take,
                                       const NeedsValue& needs_value, Values* values) {
  const EventId floor = floor_in(view);
  Slice slice{view,        reader,
              budget,      take,
              needs_value, values != nullptr ? *values : values_,
              present_,    command::Caches::read(view)};
  if (!forwards_) return advance_backward(slice, floor);
  if (!skip(floor)) return Stop::kCompacted;
  return advance_forward(slice);
}

HistoryScan::Stop HistoryScan::advance_forward(Slice& slice) {
  if (position_ >= through_) return Stop::kEnd;
  slice.view.for_each_history(position_, [&](EventId first, std::string_view row) {
    // A row that was read completely costs nothing. Otherwise a long one could use up every budget.
    if (command::HistoryRowReader(first, row).last() <= position_) return true;
    // A lost view may lack the rows before this one.
    slice.ended = first > through_ && slice.reader.consistent();
    if (slice.ended || !slice.begin_row(row.size())) return false;
    const bool more = take_row(slice, first, row);
    slice.ended = !more && !slice.cut;
    return more;
  });
  if (slice.stop() == Stop::kEnd) position_ = std::max(position_, through_);
  return slice.stop();
}

// False like Slice::pass().
bool HistoryScan::take_row(Slice& slice, EventId first, std::string_view row) {
  return for_each_event(first, row, [&, seen = position_](const command::HistoryEvent& event) {
    if (event.id <= seen) return true;
    if (event.id > through_ || !slice.pass(event)) return false;
    position_ = event.id;
    return true;
  });
}

HistoryScan::Stop HistoryScan::advance_backward(Slice& slice, EventId floor) {
  if (position_ <= from_) return Stop::kEnd;
  if (needed_ && *needed_ < floor) return Stop::kCompacted;
  const EventId lowest = std::max(from_, floor.next());
  slice.view.for_each_history_back(position_, [&](EventId first, std::string_view row) {
    if (!slice.begin_row(row.size())) return false;
    const bool more = take_row_back(slice, first, row, lowest) && first > lowest;
    slice.ended = !more && !slice.cut;
    return more;
  });
  return slice.stop();
}

bool HistoryScan::take_row_back(Slice& slice, EventId first, std::string_view row, EventId lowest) {
  reversed_.clear();
  for_each_event(first, row, [&](const command::HistoryEvent& event) {
    if (event.id >= lowest && event.id < position_) reversed_.push_back(event);
    return true;
  });
  for (auto event = reversed_.rbegin(); event != reversed_.rend(); ++event) {
    if (!slice.pass(*event)) return false;
    position_ = event->id;
  }
  position_ = first;
  return true;
}

}  // namespace kvorum::server
