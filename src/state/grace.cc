#include "state/grace.h"

#include <string>

#include "state/collection/due_work.h"
#include "state/collection/hash.h"
#include "state/collection/stored.h"
#include "state/database.h"
#include "state/memory/portions.h"

namespace kvorum::command {

void extend_deadlines(Keyspace& keys, std::string_view prefix, UnixMillis until) {
  const auto is_early = [until](UnixMillis deadline) { return deadline != 0 && deadline < until; };
  const auto has_early_field = [&](const storage::Record& record) {
    return record.header.type == storage::ValueType::kHash && is_early(due_of(record.value));
  };
  if (!is_early(first_due(keys.view()))) return;
  const auto walk = [&](std::optional<std::string_view> after, const AddName& add) {
    const std::string start = after ? std::string(*after) + '\0' : std::string(prefix);
    keys.keys().for_each_from(0, start, [&](std::string_view key, const storage::Record& record) {
      if (!key.starts_with(prefix)) return false;
      return !(is_early(record.header.deadline) || has_early_field(record)) || add(key);
    });
  };
  handle_in_portions(keys, kNoLimit, walk, [&](const std::string& name) {
    const std::string key = qualify(0, name);
    const std::optional<storage::Record> record = keys.keys().stored(key);
    if (!record) return true;
    storage::KeyHeader header = record->header;
    if (is_early(header.deadline)) header.deadline = until;
    if (has_early_field(*record)) {
      keys.keys().put(key, header, HashEdit(keys, key, record).extend_deadlines(until));
    } else {
      keys.keys().put_header(key, header);
    }
    return true;
  });
}

}  // namespace kvorum::command
