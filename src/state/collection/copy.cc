#include "state/collection/copy.h"

#include <iterator>

#include "base/short_bytes.h"
#include "state/collection/bulk_change.h"
#include "state/collection/due_work.h"
#include "state/collection/row_batch.h"
#include "state/collection/stored.h"

namespace kvorum::command {
namespace {

bool is_in(const AbandonedRows& ranges, std::string_view row) {
  const auto after = ranges.upper_bound(row);
  return after != ranges.begin() && row < std::prev(after)->second;
}

// The rows of a body, except those that wait for their removal.
void for_each_row(Keyspace& keys, std::string_view body, const storage::View::VisitElement& visit) {
  const AbandonedRows abandoned = abandoned_rows(keys, body);
  keys.view().for_each_element(body, [&](std::string_view row, std::string_view value) {
    if (!row.starts_with(body)) return false;
    return (!abandoned.empty() && is_in(abandoned, row)) || visit(row, value);
  });
}

bool may_copy(Keyspace& keys, std::string_view body, resp::ReplyWriter& reply) {
  BulkChange change(keys);
  if (!change.limited()) return true;
  for_each_row(keys, body, [&](std::string_view row, std::string_view value) {
    return change.count(row.size() + value.size());
  });
  return change.allowed(reply);
}

}  // namespace

std::optional<std::string> copy_collection(Keyspace& keys, std::string_view stored,
                                           resp::ReplyWriter& reply) {
  const std::string original(stored);
  std::optional<LargeCollection> large = read_large(original);
  if (!large) return original;
  std::string from;
  append_body_id(from, large->body);
  if (!may_copy(keys, from, reply)) return std::nullopt;
  large->body = keys.new_body();
  Body copy(keys, large->body);
  RowBatch rows(RowBatch::Action::kPut);
  std::string value_copy;
  for_each_row(keys, from, [&](std::string_view row, std::string_view value) {
    row.remove_prefix(from.size());
    assign_bytes(value_copy, value);
    rows.add(copy, copy.row_key(row.front(), row.substr(1)), value_copy);
    return !keys.failed();
  });
  rows.flush(copy);
  return write_large(*large);
}

}  // namespace kvorum::command
