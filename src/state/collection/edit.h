// CollectionEdit: what one command changes in one collection. Each changed element is an event;
// Redis' keyspace notifications report only the first one of each kind. finish() then writes the
// key's row once, or removes a key whose collection is empty.
#pragma once

#include <bitset>
#include <optional>
#include <string>
#include <string_view>

#include "state/event.h"
#include "state/keyspace.h"
#include "storage/store/store.h"

namespace kvorum::command {

class CollectionEdit {
 public:
  // `record` is what the keyspace returned for the key in this command.
  CollectionEdit(Keyspace& keys, std::string_view key, storage::ValueType type,
                 const std::optional<storage::Record>& record)
      : keys_(keys),
        key_(key),
        type_(type),
        old_(record ? Keyspace::Old(record->header) : std::nullopt) {}

  // Call this after each change. `detail` describes the element to watchers: words
  // (resp::append_word), but the last part is raw bytes. Without it, the event is about many
  // elements.
  void tell(const EventKind& event, std::optional<std::string_view> detail);
  bool changed() const { return first_.has_value(); }

  // `stored` is ignored if the collection is `empty`. Does nothing if nothing has changed.
  void finish(std::string_view stored, bool empty);

 private:
  Keyspace& keys_;
  const std::string_view key_;
  const storage::ValueType type_;
  const Keyspace::Old old_;
  std::optional<EventId> first_;
  std::bitset<events::kRepeated> told_;  // the numbers of kinds
};

}  // namespace kvorum::command
