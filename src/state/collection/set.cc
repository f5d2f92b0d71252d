#include "state/collection/set.h"

#include <string>

#include "state/memory/portions.h"
#include "state/memory/unpaid_reads.h"

namespace kvorum::command {

SetEdit::SetEdit(Keyspace& keys, std::string_view key, const std::optional<storage::Record>& record)
    : members_(keys, record ? record->value : std::string_view(), Elements::Kind::kSet),
      edit_(keys, key, storage::ValueType::kSet, record) {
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

SetEdit::Chosen SetEdit::choose(uint64_t count, BulkChange& change) {
  Chosen chosen;
  chosen.random_state = members_.keys().random_state();
  members_.sample(count, [&](std::string_view member, std::string_view) {
    if (chosen.first.bytes() < kPortionBytesMax) chosen.first.add(member);
    ++chosen.count;
    chosen.bytes += member.size();
    return change.count(member);
  });
  return chosen;
}

void SetEdit::pop(const Chosen& chosen, const FunctionRef<void(std::string_view member)>& visit) {
  Keyspace& keys = members_.keys();
  const auto tell = [&](std::string_view member) {
    edit_.tell(events::kSPop, member);
    visit(member);
  };
  if (chosen.first.count() == chosen.count) {
    for (PackedReader reader = chosen.first.reader(); !reader.done();) {
      const std::string_view member = reader.next();
      members_.erase_found(member);
      tell(member);
    }
    return;
  }
  keys.random_state() = chosen.random_state;
  const UnpaidReads unpaid(keys);
  members_.erase_sample(chosen.count, [&](std::string_view member) {
    tell(member);
    return !keys.failed();
  });
}

void SetEdit::finish() {
  if (!edit_.changed()) return;
  const bool empty = members_.count() == 0;
  edit_.finish(empty ? std::string() : members_.stored(), empty);
}

}  // namespace kvorum::command
