#include "state/collection/body.h"

namespace kvorum::command {

std::optional<std::string_view> Body::find(char table, std::string_view key) {
  return find_row(row_key(table, key));
}

std::optional<std::string_view> Body::find_row(std::string_view row) {
  const std::optional<std::string_view> value = keys_.view().element(row);
  ++keys_.script().reads.lookups;
  if (value) keys_.script().reads.row_bytes += value->size();
  return value;
}

void Body::put(char table, std::string_view key, std::string_view value) {
  keys_.put_element(row_key(table, key), value);
}

void Body::erase(char table, std::string_view key) {
  keys_.erase_element(row_key(table, key));
}

void Body::erase_range(char table, std::string_view first, std::string_view last, uint64_t rows,
                       uint64_t bytes) {
  keys_.erase_elements(row_key(table, first), row_key(table, last), rows,
                       bytes + rows * (id_bytes_.size() + 1));
}

uint64_t Body::count(char table, std::string_view start, std::string_view end) {
  keys_.script().reads.lookups += 2;
  return start < end ? keys_.view().count_elements(row_key(table, start), row_key(table, end)) : 0;
}

std::optional<std::string> Body::key_after(char table, std::string_view start, uint64_t skipped) {
  keys_.script().reads.lookups += 2;
  return own_key(table, keys_.view().element_after(row_key(table, start), skipped));
}

std::optional<uint64_t> Body::count_in_memory(char table, std::string_view start,
                                              std::string_view end) {
  return keys_.view().count_elements_in_memory(row_key(table, start), row_key(table, end));
}

std::optional<std::string> Body::key_after_in_memory(char table, std::string_view start,
                                                     uint64_t skipped) {
  return own_key(table, keys_.view().element_after_in_memory(row_key(table, start), skipped));
}

// The key within the table, if the row belongs to it.
std::optional<std::string> Body::own_key(char table, std::optional<std::string> row) const {
  const Joined prefix = row_key(table);
  if (!row || !row->starts_with(prefix.view())) return std::nullopt;
  row->erase(0, prefix.view().size());
  return row;
}

}  // namespace kvorum::command
