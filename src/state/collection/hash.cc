#include "state/collection/hash.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/check.h"
#include "rdb/types.h"
#include "resp/quoting.h"
#include "state/collection/packed.h"
#include "state/memory/portions.h"

namespace kvorum::command {
namespace {

constexpr char kDeadlines = 'd';
constexpr size_t kDeadlineBytes = 8;

HashField read_field(std::string_view element) {
  ByteReader reader(element);
  HashField field;
  field.deadline = reader.varint();
  CHECK(reader.ok(), "a field without its deadline");
  field.value = reader.rest();
  return field;
}

Joined write_field(std::string_view value, UnixMillis deadline) {
  return Joined(NumberBytes::varint(deadline), value);
}

Joined deadline_row(std::string_view field, UnixMillis deadline) {
  return Joined(NumberBytes::u64_be(deadline), field);
}

std::string described(std::string_view field) {
  std::string detail;
  resp::append_word(detail, field);
  return detail;
}

}  // namespace

std::optional<HashField> Hash::find(std::string_view field) {
  const std::optional<std::string_view> element = elements_.find(field);
  if (!element) return std::nullopt;
  const HashField found = read_field(*element);
  return due(found) ? std::nullopt : std::optional(found);
}

void Hash::for_each(const Visit& visit) {
  elements_.for_each_in_order([&](std::string_view member, std::string_view element) {
    const HashField field = read_field(element);
    return due(field) || visit(member, field);
  });
}

void Hash::for_each_unordered(const Visit& visit) {
  elements_.for_each([&](std::string_view member, std::string_view element) {
    const HashField field = read_field(element);
    return due(field) || visit(member, field);
  });
}

uint64_t Hash::scan(uint64_t cursor, uint64_t count, const Visit& visit) {
  return elements_.scan(cursor, count, [&](std::string_view member, std::string_view element) {
    const HashField field = read_field(element);
    return due(field) || visit(member, field);
  });
}

uint64_t Hash::live_count() {
  if (!has_due()) return count();
  uint64_t live = 0;
  for_each_unordered([&live](std::string_view, const HashField&) { return ++live > 0; });
  return live;
}

std::vector<Hash::Field> Hash::live_fields() {
  std::vector<Field> fields;
  for_each([&fields](std::string_view field, const HashField& found) {
    fields.emplace_back(field, found.value);
    return true;
  });
  return fields;
}

std::optional<Hash::Field> Hash::random() {
  if (has_due()) {
    std::vector<Field> fields = live_fields();
    if (fields.empty()) return std::nullopt;
    return std::move(fields[keys_.next_random() % fields.size()]);
  }
  const std::optional<Field> field = elements_.random();
  if (!field) return std::nullopt;
  return Field(field->first, read_field(field->second).value);
}

void Hash::sample(uint64_t count, const Elements::Visit& visit) {
  if (has_due()) {
    std::vector<Field> fields = live_fields();
    for (size_t i = 0; i < count && i < fields.size(); ++i) {
      std::swap(fields[i], fields[i + keys_.next_random() % (fields.size() - i)]);
      if (!visit(fields[i].first, fields[i].second)) return;
    }
    return;
  }
  elements_.sample(count, [&visit](std::string_view member, std::string_view element) {
    return visit(member, read_field(element).value);
  });
}

HashEdit::HashEdit(Keyspace& keys, std::string_view key,
                   const std::optional<storage::Record>& record)
    : Hash(keys, record ? record->value : std::string_view()),
      key_(key),
      edit_(keys, key, storage::ValueType::kHash, record) {
  elements_.own();
}

std::optional<HashField> HashEdit::open(std::string_view field) {
  const std::optional<std::string_view> element = elements_.find(field);
  if (!element) return std::nullopt;
  const HashField found = read_field(*element);
  if (!due(found)) return found;
  note_previous(std::nullopt);
  tell(events::kHExpired, field, described(field));
  erase(field, found.deadline);
  return std::nullopt;
}

bool HashEdit::set(std::string_view field, std::string_view value, UnixMillis deadline,
                   const EventKind& event) {
  const std::optional<HashField> old = open(field);
  note_previous(old);
  store(field, {value, deadline}, old);
  tell(event, field, Joined(described(field), " ", value));
  return !old;
}

void HashEdit::set_deadline(std::string_view field, UnixMillis deadline, const EventKind& event) {
  const std::optional<HashField> old = open(field);
  if (!old) return;
  note_previous(old);
  store(field, {old->value, deadline}, old);
  tell(event, field, described(field));
}

void HashEdit::note_previous(const std::optional<HashField>& old) {
  using enum Previous::Kind;
  if (!keys_.wants_previous(key_)) return;
  if (!old) return keys_.note_previous({kMissing});
  keys_.note_previous(old->deadline == 0 ? Previous{kString, false, old->value}
                                         : Previous{kUnrecorded, true});
}

void HashEdit::tell(const EventKind& event, std::string_view field, std::string_view detail) {
  edit_.tell(event, detail);
  if (!keys_.announces_fields()) return;
  auto notice = std::ranges::find_if(
      notices_, [&](const std::string& packed) { return packed_at(packed, 0) == event.name; });
  if (notice == notices_.end()) {
    notice = notices_.emplace(notice);
    append_packed(*notice, event.name);
  }
  append_packed(*notice, field);
}

void HashEdit::store(std::string_view field, const HashField& stored,
                     const std::optional<HashField>& old) {
  const UnixMillis old_deadline = old ? old->deadline : 0;
  if (old && old_deadline == stored.deadline && old->value == stored.value) return;
  const bool was_large = is_large();
  elements_.put_found(field, write_field(stored.value, stored.deadline), !old);
  deadlines_changed_ |= old_deadline != stored.deadline;
  if (!was_large) {
    if (is_large()) index_all();
    return;
  }
  if (old_deadline == stored.deadline) return;
  if (old_deadline != 0) index(field, old_deadline, false);
  if (stored.deadline != 0) index(field, stored.deadline, true);
}

// The hash has just become large.
void HashEdit::index_all() {
  std::vector<std::pair<std::string, UnixMillis>> expiring;
  elements_.for_each([&expiring](std::string_view member, std::string_view element) {
    const UnixMillis deadline = read_field(element).deadline;
    if (deadline != 0) expiring.emplace_back(member, deadline);
    return true;
  });
  for (const auto& [member, deadline] : expiring) index(member, deadline, true);
}

void HashEdit::index(std::string_view field, UnixMillis deadline, bool present) {
  const Joined row = deadline_row(field, deadline);
  present ? elements_.body().put(kDeadlines, row, {}) : elements_.body().erase(kDeadlines, row);
}

void HashEdit::erase(std::string_view field, UnixMillis deadline) {
  elements_.erase_found(field);
  if (deadline == 0) return;
  deadlines_changed_ = true;
  if (is_large()) index(field, deadline, false);
}

bool HashEdit::remove(std::string_view field, const EventKind& event) {
  const std::optional<HashField> old = open(field);
  if (!old) return false;
  note_previous(old);
  erase(field, old->deadline);
  tell(event, field, described(field));
  return true;
}

uint64_t HashEdit::handle_due_by(UnixMillis time, uint64_t fields_max,
                                 const FunctionRef<void(const std::string& field)>& handle) {
  const auto walk = [&](std::optional<std::string_view>, const AddName& add) {
    if (!is_large()) {
      return elements_.for_each([&](std::string_view member, std::string_view element) {
        const UnixMillis deadline = read_field(element).deadline;
        return deadline == 0 || deadline > time || add(member);
      });
    }
    elements_.body().for_each(kDeadlines, {}, [&](std::string_view row, std::string_view) {
      return get_u64_be(row.data()) <= time && add(row.substr(kDeadlineBytes));
    });
  };
  return handle_in_portions(keys_, fields_max, walk, [&handle](const std::string& field) {
    handle(field);
    return true;
  });
}

uint64_t HashEdit::remove_due(uint64_t fields_max) {
  return handle_due_by(keys_.now(), fields_max, [this](const std::string& field) { open(field); });
}

UnixMillis HashEdit::earliest() {
  UnixMillis first = 0;
  if (is_large()) {
    elements_.body().for_each(kDeadlines, {}, [&first](std::string_view row, std::string_view) {
      first = get_u64_be(row.data());
      return false;
    });
    return first;
  }
  elements_.for_each([&first](std::string_view, std::string_view element) {
    const UnixMillis deadline = read_field(element).deadline;
    if (deadline != 0 && (first == 0 || deadline < first)) first = deadline;
    return true;
  });
  return first;
}

void HashEdit::reschedule() {
  const UnixMillis due = earliest();
  keys_.reschedule(key_, elements_.due(), due);
  elements_.set_due(due);
}

std::string HashEdit::extend_deadlines(UnixMillis until) {
  handle_due_by(until - 1, count(), [&](const std::string& field) {
    const std::optional<std::string_view> element = elements_.find(field);
    if (!element) return;
    const HashField old = read_field(*element);
    store(field, {old.value, until}, old);
  });
  reschedule();
  return elements_.stored();
}

void HashEdit::finish() {
  if (!edit_.changed()) return;
  for (const std::string& notice : notices_) keys_.announce_fields(key_, notice);
  const bool empty = count() == 0;
  if (deadlines_changed_ && !empty) reschedule();
  edit_.finish(empty ? std::string() : elements_.stored(), empty);
}

void fill_hash(Elements& elements, std::span<const rdb::Field> fields) {
  // Below level 10, only a small hash keeps the order of its fields, and Redis' small hashes can be
  // longer than ours.
  const auto is_short = [](const rdb::Field& field) {
    return std::max(field.name.size(), field.value.size()) <= rdb::kListpackElementBytesMax;
  };
  if (elements.keys().feature_level().has_redis8() && fields.size() <= kSmallElementsMax &&
      std::ranges::all_of(fields, is_short)) {
    elements.ignore_size();
  }
  for (const rdb::Field& field : fields) {
    elements.add_later(field.name, write_field(field.value, field.deadline));
  }
  elements.flush();
  UnixMillis due = elements.due();
  for (const rdb::Field& field : fields) {
    if (field.deadline == 0) continue;
    due = due == 0 ? field.deadline : std::min(due, field.deadline);
    if (!elements.is_large()) continue;
    elements.body().put(kDeadlines, deadline_row(field.name, field.deadline), {});
  }
  elements.set_due(due);
}

}  // namespace kvorum::command
