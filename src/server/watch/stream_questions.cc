#include "server/watch/stream_questions.h"

#include <algorithm>

#include "server/watch/shown_event.h"
#include "state/database.h"
#include "state/previous.h"

namespace kvorum::server {

namespace {

std::vector<std::string_view> fields_of(const command::Previous& previous) {
  using enum command::Previous::Kind;
  constexpr std::string_view kNames[] = {"unrecorded", "missing", "string", "", "hash", "same"};
  std::vector<std::string_view> fields{"previous", kNames[static_cast<size_t>(previous.kind)]};
  if (previous.had_deadline) fields.insert(fields.end(), {"previous-expires", "1"});
  if (previous.kind == kString) fields.insert(fields.end(), {"previous-value", previous.content});
  if (previous.kind != kHash) return fields;
  for (ByteReader reader(previous.content); reader.ok() && !reader.done();) {
    fields.insert(fields.end(),
                  {"previous-field", reader.string(), "previous-value", reader.string()});
  }
  return fields;
}

// They may refer to `buffer`.
std::vector<std::string_view> previous_fields(const command::HistoryEvent& event,
                                              const command::VersionedKeys& versioned,
                                              std::string& buffer) {
  using enum command::Previous::Kind;
  const command::Previous previous = command::Previous::of(event, buffer);
  std::vector<std::string_view> fields = fields_of(previous);
  if (previous.kind == kString || previous.kind == kHash) return fields;
  if (const std::optional<EventId> change = previous.change()) {
    fields.insert(fields.end(), {"previous-id", buffer = change->to_string()});
  }
  if (!versioned.has(event.key) && !versioned.is_secret(event.key)) {
    fields.insert(fields.end(),
                  {"enable-versions", "CONFIG SET watch.history.versioned_prefixes <prefixes>"});
  }
  return fields;
}

void append_entry(const command::HistoryEvent& event, std::string& out, const EntryExtras& extras) {
  std::string buffer;
  std::vector<std::string_view> previous;
  if (extras.previous) previous = previous_fields(event, extras.versioned, buffer);
  resp::ReplyWriter writer(out, resp::Protocol::kResp2);  // arrays are the same in both protocols
  writer.array(2);
  writer.bulk(event.id.to_string());
  writer.array((event.value ? 6U : 4U) + (extras.time ? 2U : 0U) + previous.size());
  writer.bulk("event");
  writer.bulk(event.kind->name);
  writer.bulk("key");
  writer.bulk(command::shown_key(event.key));
  if (extras.time) {
    writer.bulk("time");
    writer.bulk(std::to_string(event.stamp));
  }
  for (const std::string_view text : previous) writer.bulk(text);
  if (!event.value) return;
  writer.bulk("value");
  writer.bulk(*event.value);
}

void write_entry(const std::string& entry, resp::ReplyWriter& reply) {
  if (entry.empty()) return reply.null();
  reply.raw(entry);
}

}  // namespace

NamedKeys::NamedKeys(Session& session, std::string_view target) {
  name_.session = &session;
  name_.kind = SubscriptionKind::kPattern;
  name_.watch = true;
  name_.target = target;
  by_key_.subscribe(name_);
}

bool NamedKeys::have(std::string_view key) const {
  return by_key_.notify(key, [](Subscription&) {}) > 0;
}

std::optional<command::HistoryEvent> NamedKeys::shown(const command::HistoryEvent& event) const {
  return have(event.key) ? shown_event(*name_.session, event) : std::nullopt;
}

HistoryScan::Stop StreamQuestion::take_slice(HistoryScan& scan, storage::View& view,
                                             const storage::Reader& reader, size_t& budget) {
  if (scan.is_overtaken(scan.floor_in(view)) && !start_over()) {
    return HistoryScan::Stop::kEnd;
  }
  return scan.advance(
      view, reader, budget, [this](const command::HistoryEvent& event) { return take(event); },
      [this](std::string_view key) { return needs_value(key); });
}

bool RangeQuestion::take(const command::HistoryEvent& event) {
  const std::optional<command::HistoryEvent> shown = keys_.shown(event);
  if (!shown) return true;
  too_large_ = entries_.size() >= bytes_max_;
  if (too_large_) return false;
  append_entry(*shown, entries_, extras_);
  return ++found_ < most_;
}

bool RangeQuestion::start_over() {
  found_ = 0;
  entries_.clear();
  return true;
}

void RangeQuestion::answer(const HistoryScan&, resp::ReplyWriter& reply) const {
  if (too_large_) {
    return reply.error(fmt::format(
        "ERR the reply would be larger than {} bytes: ask for less with COUNT", bytes_max_));
  }
  reply.array(found_);
  reply.raw(entries_);
}

bool LengthQuestion::take(const command::HistoryEvent& event) {
  if (keys_.shown(event)) ++found_;
  return true;
}

bool LengthQuestion::start_over() {
  found_ = 0;
  return true;
}

void LengthQuestion::answer(const HistoryScan&, resp::ReplyWriter& reply) const {
  reply.integer(found_);
}

bool InfoQuestion::take(const command::HistoryEvent& event) {
  const std::optional<command::HistoryEvent> shown = keys_.shown(event);
  if (!shown) return true;
  last_.clear();
  append_entry(*shown, last_, {});
  if (found_++ > 0) return true;
  first_id_ = event.id;
  first_ = last_;
  return true;
}

bool InfoQuestion::start_over() {
  found_ = 0;
  first_id_ = {};
  first_.clear();
  last_.clear();
  return true;
}

void InfoQuestion::answer(const HistoryScan& scan, resp::ReplyWriter& reply) const {
  auto integer = [&](std::string_view name, int64_t value) {
    reply.bulk(name);
    reply.integer(value);
  };
  auto id = [&](std::string_view name, EventId value) {
    reply.bulk(name);
    reply.bulk(value.to_string());
  };
  reply.map(10);
  integer("length", found_);
  integer("radix-tree-keys", 0);
  integer("radix-tree-nodes", 0);
  id("last-generated-id", std::max(scan.through(), scan.floor()));
  id("max-deleted-entry-id", scan.floor());
  integer("entries-added", found_);
  id("recorded-first-entry-id", first_id_);
  integer("groups", 0);
  reply.bulk("first-entry");
  write_entry(first_, reply);
  reply.bulk("last-entry");
  write_entry(last_, reply);
}

ReadQuestion::ReadQuestion(std::vector<ReadName> names, uint64_t most, size_t bytes_max)
    : names_(std::move(names)), most_(most), bytes_max_(bytes_max) {
  for (ReadName& name : names_) {
    name.kind = SubscriptionKind::kPattern;
    name.watch = true;
    by_key_.subscribe(name);
  }
}

bool ReadQuestion::take(const command::HistoryEvent& event) {
  by_key_.notify(event.key, [&](Subscription& subscription) {
    take(static_cast<ReadName&>(subscription), event);
  });
  return full_names_ < names_.size() && bytes_ < bytes_max_;
}

EventId ReadQuestion::newest_start() const {
  return std::ranges::max_element(names_, {}, &ReadName::after)->after;
}

bool ReadQuestion::needs_value(std::string_view key) const {
  return by_key_.notify(key, [](Subscription&) {}) > 0;
}

void ReadQuestion::take(ReadName& name, const command::HistoryEvent& event) {
  if (event.id <= name.after || name.found == most_ || bytes_ >= bytes_max_) return;
  const std::optional<command::HistoryEvent> shown = shown_event(*name.session, event);
  if (!shown) return;
  const size_t before = name.entries.size();
  append_entry(*shown, name.entries, {});
  bytes_ += name.entries.size() - before;
  ++found_;
  if (++name.found == most_) ++full_names_;
}

void ReadQuestion::answer(const HistoryScan&, resp::ReplyWriter& reply) const {
  if (found_ == 0) return reply.null_array();
  const bool pairs = reply.protocol() == resp::Protocol::kResp3;
  const auto filled = static_cast<size_t>(
      std::ranges::count_if(names_, [](const ReadName& name) { return name.found > 0; }));
  pairs ? reply.map(filled) : reply.array(filled);
  for (const ReadName& name : names_) {
    if (name.found == 0) continue;
    if (!pairs) reply.array(2);
    reply.bulk(name.name);
    reply.array(name.found);
    reply.raw(name.entries);
  }
}

}  // namespace kvorum::server
