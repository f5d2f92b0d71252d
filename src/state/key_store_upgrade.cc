// The part of KeyStore that takes over earlier versions' keys (src/state/README.md).

#include <utility>
#include <vector>

#include "base/bytes.h"
#include "state/collection/due_work.h"
#include "state/key_store.h"

namespace kvorum::command {
namespace {

// So many names are counted in the time that it takes to change a row.
constexpr uint64_t kCountedPerRow = 16;
// The values that one step of a repair may read and move, besides the first one.
constexpr uint64_t kRepairBytesMax = 4 << 20;
// The first step is taken as the level rises, so that most stores are repaired at once.
constexpr uint64_t kFirstRepairRows = 1000;

std::string repair_row() {
  return due_row(kAnyTime, DueWork::kRepairKeys);
}

}  // namespace

bool KeyStore::has_name_with(std::string_view prefix) {
  bool found = false;
  view_.for_each(prefix, [&found](std::string_view, const storage::Record&) {
    found = true;
    return false;
  });
  return found;
}

// Each marker that is taken has a name of its own, so there are fewer of them than names.
std::string KeyStore::unused_marker() {
  std::string marker(kDatabaseMarker);
  for (uint64_t number = 0; has_name_with(marker); ++number) {
    marker = kDatabaseMarker;
    ByteWriter writer(marker);
    writer.raw("/");
    writer.varint(number);
    writer.raw("/");
  }
  return marker;
}

void KeyStore::upgrade() {
  const storage::AppliedState& state = view_.applied_state();
  if (own_->legacy() && state.history.floor < state.history.last) {
    own_->end_plain_history(state.revision);
  }
  changed_ = true;
  if (own_->plain()) return own_->end_plain_names(unused_marker());
  if (own_->untouched() && !has_name_with(own_->marker())) return;
  own_->begin_recount();
  transaction_->put_element(repair_row(), {});
  repair(kFirstRepairRows);
}

// The history may still have plain keys that look like keys of high databases.
void KeyStore::allow_high_databases() {
  const storage::AppliedState& state = view_.applied_state();
  if (own_->legacy() || state.history.floor >= state.history.last) return;
  own_->end_low_history(state.revision);
  changed_ = true;
}

void KeyStore::repair(uint64_t rows_max) {
  if (own_->recount_from() == nullptr) return;  // the transaction has failed
  const std::string from = *own_->recount_from();
  std::vector<std::string> strays;
  std::optional<std::string> next;
  uint64_t counted = 0;
  uint64_t bytes = 0;
  view_.for_each_from(from, [&](std::string_view name, const storage::Record& record) {
    if (!name.starts_with(own_->marker())) return false;
    if (strays.size() + counted / kCountedPerRow >= rows_max || bytes >= kRepairBytesMax) {
      next = name;
      return false;
    }
    bytes += name.size() + record.value.size();
    if (own_->is_stray(name)) {
      strays.emplace_back(name);
    } else {
      own_->recount(name, record.header.deadline != 0);
      ++counted;
    }
    return true;
  });
  for (const std::string& name : strays) adopt_stray(name);
  if (!next) transaction_->erase_element(repair_row());
  own_->continue_recount(std::move(next));
  changed_ = true;
}

// A stray is a key of space 0 whose name lacks the marker in front. It is outdated if this space
// was flushed, or if a client has written the key again.
void KeyStore::adopt_stray(const std::string& stored) {
  const std::optional<storage::Record> record = view_.get(stored);
  if (!record) return;  // the transaction has failed
  const storage::KeyHeader header = record->header;
  const std::string value(record->value);
  transaction_->erase(stored);
  const std::string name = own_->stored_name(0, stored);
  if (own_->database_of(0) && !view_.header(name)) transaction_->put(name, header, value);
}

bool KeyStore::erase_if_stray(std::string_view stored) {
  if (own_->recount_from() == nullptr || !own_->is_stray(stored)) return false;
  transaction_->erase(stored);
  return true;
}

}  // namespace kvorum::command
