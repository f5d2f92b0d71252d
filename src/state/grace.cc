#include "state/grace.h"

#include <string>
#include <vector>

#include "state/collection/due_work.h"
#include "state/collection/hash.h"
#include "state/collection/stored.h"
#include "state/database.h"

namespace kvorum::command {

void extend_deadlines(Keyspace& keys, std::string_view prefix, UnixMillis until) {
  const auto is_early = [until](UnixMillis deadline) { return deadline != 0 && deadline < until; };
  const auto has_early_field = [&](const storage::Record& record) {
    return record.header.type == storage::ValueType::kHash && is_early(due_of(record.value));
  };
  if (!is_early(first_due(keys.view()))) return;
  std::vector<std::string> early;
  keys.keys().for_each(0, prefix, [&](std::string_view key, const storage::Record& record) {
    if (is_early(record.header.deadline) || has_early_field(record)) {
      early.push_back(qualify(0, key));
    }
    return true;
  });
  for (const std::string& key : early) {
    const std::optional<storage::Record> record = keys.keys().stored(key);
    if (!record) continue;
    storage::KeyHeader header = record->header;
    if (is_early(header.deadline)) header.deadline = until;
    if (has_early_field(*record)) {
      keys.keys().put(key, header, HashEdit(keys, key, record).extend_deadlines(until));
    } else {
      keys.keys().put_header(key, header);
    }
  }
}

}  // namespace kvorum::command
