#include "state/key_store.h"

#include <algorithm>

#include "base/feature_level.h"
#include "state/cache/cache_keeper.h"
#include "state/cache/key_uses.h"
#include "state/database.h"
#include "state/string_value.h"

namespace kvorum::command {
namespace {

using storage::KeyHeader;
using storage::Record;

// The first name after all spaces but the first. No marker ends with the highest byte.
std::string after_marked(const Databases& databases) {
  std::string name = databases.marker();
  ++name.back();
  return name;
}

// How many keys a random choice in a small part of the store may skip.
constexpr uint64_t kRandomStepsMax = 1000;

}  // namespace

KeyStore::KeyStore(const DataView& view)
    : view_(view.rows()), transaction_(nullptr), databases_(&view.databases()) {}

KeyStore::KeyStore(storage::View& view)
    : view_(view), transaction_(nullptr), own_(Databases::read(view)), databases_(&*own_) {}

KeyStore::KeyStore(storage::Transaction& transaction, const Databases* databases)
    : view_(transaction),
      transaction_(&transaction),
      own_(databases != nullptr ? *databases : Databases::read(transaction)),
      databases_(&*own_) {}

std::string_view KeyStore::stored_name(std::string_view key) {
  if (!databases_->moved() && !is_qualified(key)) [[likely]]
    return key;
  const auto [database, plain] = split_key(key);
  databases_->stored_name(databases_->space_of(database), plain, name_);
  return name_;
}

Record KeyStore::whole(const Record& stored) {
  if (stored.header.type != storage::kChunkedString) return stored;
  const StringValue string(view_, stored);
  return {*string.header(), string.whole(whole_)};
}

std::optional<std::string> KeyStore::qualified_name(std::string_view stored) const {
  const auto [space, plain] = databases_->split(stored);
  const std::optional<uint32_t> database = databases_->database_of(space);
  return database ? std::optional(qualify(*database, plain)) : std::nullopt;
}

void KeyStore::note_change(std::string_view stored, const KeyHeader* after) {
  if (!databases_->is_marked(stored)) return;
  const std::optional<KeyHeader> before = view_.header(stored);
  const int64_t keys = (after != nullptr ? 1 : 0) - (before ? 1 : 0);
  const int64_t expiring = (after != nullptr && after->deadline != 0 ? 1 : 0) -
                           (before && before->deadline != 0 ? 1 : 0);
  own_->count(stored, keys, expiring);
  changed_ |= databases_->split(stored).database != 0 && (keys != 0 || expiring != 0);
}

void KeyStore::note_for_caches(std::string_view key, bool removed) {
  const bool notes_uses = uses_ != nullptr && uses_->notes_any();
  if (!notes_uses && (keeper_ == nullptr || !keeper_->has_cache())) [[likely]]
    return;
  const auto [database, name] = split_key(key);
  if (keeper_->is_cache(database)) keeper_->note_key(databases_->space_of(database), name);
  if (!notes_uses || !uses_->notes_writes(database)) return;
  removed ? uses_->removed(KeyUses::id_of(key)) : uses_->written(KeyUses::id_of(key), now_);
}

void KeyStore::put(std::string_view key, const KeyHeader& header, std::string_view value) {
  if (header.type != storage::ValueType::kString || split_key(key).database != 0) {
    needed_level_ = kDataTypes;
  }
  note_for_caches(key, false);
  const std::string_view name = stored_name(key);
  note_change(name, &header);
  transaction_->put(name, header, value);
}

size_t KeyStore::put_header(std::string_view key, const KeyHeader& header) {
  note_for_caches(key, false);
  const std::string_view name = stored_name(key);
  note_change(name, &header);
  if (!met_chunks_) return transaction_->put_header(name, header);
  KeyHeader as_stored = header;
  as_stored.type = view_.header(name).value_or(header).type;
  return transaction_->put_header(name, as_stored);
}

void KeyStore::erase(std::string_view key) {
  note_for_caches(key, true);
  erase_replaced(stored_name(key));
}

void KeyStore::erase_replaced(std::string_view stored) {
  note_change(stored, nullptr);
  transaction_->erase(stored);
}

void KeyStore::erase_all() {
  transaction_->erase_all();
  own_->reset();
  changed_ = !own_->untouched();
}

void KeyStore::put_element(std::string_view row, std::string_view value) {
  needed_level_ = kDataTypes;
  if (keeper_ != nullptr) keeper_->note_elements(row.size() + value.size());
  transaction_->put_element(row, value);
}

void KeyStore::put_elements(std::span<const storage::ElementRow> ascending) {
  if (!ascending.empty()) needed_level_ = kDataTypes;
  if (keeper_ != nullptr && keeper_->has_cache()) {
    for (const auto& row : ascending) keeper_->note_elements(row.key.size() + row.value.size());
  }
  transaction_->put_elements(ascending);
}

Databases::Counts KeyStore::counts(uint32_t database) const {
  const storage::AppliedState& state = view_.applied_state();
  return databases_->counts(database, {state.key_count, state.expiring_count});
}

uint64_t KeyStore::exact_count(uint32_t database) {
  if (databases_->recount_from() == nullptr) return counts(database).keys;
  uint64_t keys = 0;
  for_each(database, {}, [&keys](std::string_view, const Record&) {
    ++keys;
    return true;
  });
  return keys;
}

void KeyStore::for_each_in_space(uint32_t space, const storage::View::Visit& visit) {
  if (space != 0) return view_.for_each(databases_->stored_name(space, {}), visit);
  bool more = true;
  const auto noting = [&](std::string_view name, const Record& record) {
    return more = visit(name, record);
  };
  // The only names that are marked here.
  view_.for_each(databases_->stored_name(0, databases_->marker()), noting);
  if (!more) return;
  bool passed_marked = false;
  view_.for_each({}, [&](std::string_view name, const Record& record) {
    passed_marked = databases_->is_marked(name);
    return !passed_marked && noting(name, record);
  });
  if (passed_marked) view_.for_each_from(after_marked(*databases_), visit);
}

void KeyStore::for_each(uint32_t database, std::string_view prefix,
                        const storage::View::Visit& visit) {
  if (databases_->plain()) {
    if (database == 0) view_.for_each(prefix, visit);
    return;
  }
  const uint32_t space = databases_->space_of(database);
  bool wanted = true;
  const auto plain = [&](std::string_view name, const Record& record) {
    wanted = visit(databases_->split(name).key, record);
    return wanted;
  };
  // In space 0, only keys that begin with the marker are marked.
  const std::string& marker = databases_->marker();
  const std::string marked = databases_->stored_name(space, marker);
  view_.for_each(marked.substr(0, marked.size() - marker.size()).append(prefix), plain);
  if (space != 0 || !wanted) return;
  bool passed_marked = false;
  view_.for_each(prefix, [&](std::string_view name, const Record& record) {
    passed_marked = databases_->is_marked(name);
    return !passed_marked && visit(name, record);
  });
  if (!passed_marked) return;
  view_.for_each_from(after_marked(*databases_), [&](std::string_view name, const Record& record) {
    return name.starts_with(prefix) && visit(name, record);
  });
}

void KeyStore::for_each_from(uint32_t database, std::string_view start,
                             const storage::View::Visit& visit) {
  if (databases_->plain()) {
    if (database == 0) view_.for_each_from(start, visit);
    return;
  }
  const uint32_t space = databases_->space_of(database);
  bool wanted = true;
  const auto walk_marked = [&](std::string_view prefix, std::string_view first) {
    const std::string stored_prefix = databases_->stored_name(space, prefix);
    view_.for_each_from(databases_->stored_name(space, first),
                        [&](std::string_view name, const Record& record) {
                          if (!name.starts_with(stored_prefix)) return false;
                          return wanted = visit(databases_->split(name).key, record);
                        });
  };
  if (space != 0) return walk_marked({}, start);
  // The other spaces lie between the keys of space 0, around those that begin with the marker.
  const std::string_view marker = databases_->marker();
  const std::string rest = after_marked(*databases_);
  if (start < marker) {
    view_.for_each_from(start, [&](std::string_view name, const Record& record) {
      if (name >= marker) return false;
      return wanted = visit(name, record);
    });
  }
  if (wanted && start < rest) walk_marked(marker, std::max(start, marker));
  if (wanted) view_.for_each_from(std::max<std::string_view>(start, rest), visit);
}

void KeyStore::for_each_created_before(uint32_t database, std::optional<EventId> before,
                                       const VisitCreated& visit) {
  const uint32_t space = databases_->space_of(database);
  view_.for_each_created_before(before, [&](EventId created, std::string_view name) {
    const auto [found, key] = databases_->split(name);
    return visit(created, found == space ? std::optional(key) : std::nullopt);
  });
}

std::optional<std::string> KeyStore::random_key(uint32_t database, uint64_t random) {
  const uint32_t space = databases_->space_of(database);
  if (space == 0) {
    std::optional<std::string> name = view_.random_key(random);
    if (!name || !databases_->is_marked(*name)) return name;
  }
  // Another database's key was drawn, or few of the keys are in this one.
  return legacy_key(database, random);
}

std::optional<std::string> KeyStore::legacy_key(uint32_t database, uint64_t random) {
  const uint64_t keys = counts(database).keys;
  if (keys == 0) return std::nullopt;
  uint64_t steps = random % std::min(keys, kRandomStepsMax);
  std::optional<std::string> chosen;
  for_each(database, {}, [&](std::string_view key, const Record&) {
    chosen = key;
    return steps-- > 0;
  });
  return chosen;
}

void KeyStore::swap(uint32_t first, uint32_t second) {
  needed_level_ = kDataTypes;
  own_->swap(first, second);
  if (keeper_ != nullptr) keeper_->note_spaces();
  changed_ = true;
}

uint32_t KeyStore::replace(uint32_t database) {
  needed_level_ = kDataTypes;
  changed_ = true;
  if (keeper_ != nullptr) keeper_->note_spaces();
  return own_->replace(database);
}

void KeyStore::save() {
  if (!std::exchange(changed_, false)) return;
  if (own_->untouched()) {
    if (transaction_->element(Databases::row())) transaction_->erase_element(Databases::row());
  } else {
    transaction_->put_element(Databases::row(), own_->encode());
  }
}

}  // namespace kvorum::command
