#include "state/current_values.h"

#include <algorithm>

#include "state/history.h"
#include "state/previous.h"
#include "state/string_value.h"

namespace kvorum::command {

namespace {

// About 8 MiB.
constexpr size_t kRememberedIdsMax = 1 << 17;
// What a search in the store costs, besides the bytes that it finds.
constexpr size_t kSearchBytes = 128;

void charge_search(size_t& budget, size_t bytes) {
  budget -= std::min(budget, bytes + kSearchBytes);
}

}  // namespace

bool CurrentValues::may_complete(const HistoryEvent& event) {
  using namespace events;
  if (event.value || !event.delta.empty()) return false;
  // Such a replaced value is derived from the event's own, which was too long.
  if (Previous::stored_in(event).kind == Previous::Kind::kPrefix) return false;
  const auto is = [&event](const auto&... any) {
    return ((event.kind->number == any.number) || ...);
  };
  return event.kind->notify == NotifyClass::kString || is(kRenameTo, kMoveTo, kCopyTo, kRestore);
}

bool CurrentValues::complete(HistoryEvent& event, const Source& source) {
  charge_search(source.budget, 0);
  const std::optional<storage::KeyHeader> header = source.keys.header(event.key);
  const UnixMillis now = std::max(source.present.now, source.view.applied_state().stamp);
  if (!header || header->type != storage::ValueType::kString || header->created > event.id ||
      (header->deadline != 0 && header->deadline <= now)) {
    return source.reader.consistent();
  }
  const std::optional<bool> is_current = is_last_write(event.id, header->modified, source);
  if (!is_current) return false;
  if (!*is_current) return true;
  const StringValue string(source.view, source.keys.stored(event.key));
  if (string.size() > source.present.string_bytes_max) return source.reader.consistent();
  value_.clear();
  string.append_to(value_);
  charge_search(source.budget, value_.size());
  event.value = value_;
  return source.reader.consistent();
}

// Follows the changes of the deadline back from `modified`. Nothing: it has to go on later.
std::optional<bool> CurrentValues::is_last_write(EventId event, EventId modified,
                                                 const Source& source) {
  bool has_read_a_row = false;
  EventId at = modified;
  while (at > event) {
    if (!earlier_.contains(at) && !has_read(at)) {
      if (has_read_a_row && source.budget == 0) return std::nullopt;
      if (earlier_.size() + rows_.size() > kRememberedIdsMax) {
        earlier_.clear();
        rows_.clear();
      }
      read_row(at, source);
      if (!source.reader.consistent()) return std::nullopt;
      has_read_a_row = true;
    }
    const auto earlier = earlier_.find(at);
    if (earlier == earlier_.end()) break;
    at = earlier->second;
    earlier_[modified] = at;
  }
  if (!source.reader.consistent()) return std::nullopt;
  return at == event;
}

bool CurrentValues::has_read(EventId id) const {
  const auto row = rows_.lower_bound(id);
  return row != rows_.end() && row->second <= id;
}

void CurrentValues::read_row(EventId id, const Source& source) {
  source.view.for_each_history(just_before(id), [&](EventId first, std::string_view row) {
    HistoryRowReader events(first, row);
    if (events.last() < id) return true;
    if (!source.reader.consistent()) return false;
    charge_search(source.budget, row.size());
    rows_.emplace(events.last(), first);
    for (HistoryEvent event; events.next(event);) {
      const Previous previous = Previous::stored_in(event);
      if (previous.kind != Previous::Kind::kSame) continue;
      const std::optional<EventId> earlier = previous.change();
      if (earlier && *earlier < event.id) earlier_.emplace(event.id, *earlier);
    }
    return false;
  });
}

}  // namespace kvorum::command
