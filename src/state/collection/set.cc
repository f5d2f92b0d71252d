#include "state/collection/set.h"

#include <string>

namespace kvorum::command {

SetEdit::SetEdit(Keyspace& keys, std::string_view key, const std::optional<storage::Record>& record)
    : members_(keys, record ? record->value : std::string_view(), Elements::Kind::kSet),
      edit_(keys, key, storage::ValueType::kSet,
            record ? Keyspace::Old(record->header) : std::nullopt) {
  members_.own();
}

bool SetEdit::add(std::string_view member) {
  const bool is_new = members_.put(member, {});
  if (is_new) edit_.tell(events::kSAdd, member);
  return is_new;
}

bool SetEdit::remove(std::string_view member) {
  const bool existed = members_.erase(member);
  if (existed) edit_.tell(events::kSRem, member);
  return existed;
}

void SetEdit::pop(const PackedStrings& members) {
  for (PackedReader reader = members.reader(); !reader.done();) {
    const std::string_view member = reader.next();
    members_.erase_found(member);
    edit_.tell(events::kSPop, member);
  }
}

void SetEdit::finish() {
  if (!edit_.changed()) return;
  const bool empty = members_.count() == 0;
  edit_.finish(empty ? std::string() : members_.stored(), empty);
}

}  // namespace kvorum::command
