#include "state/collection/body.h"

#include "base/short_bytes.h"
#include "state/collection/stored.h"

namespace kvorum::command {
namespace {

// Counts the rows of a walk. Its lambda captures only this, so std::function does not allocate.
struct BodyWalk {
  RowReads& reads;
  std::string_view prefix;
  const Body::Visit& visit;
  uint64_t prefix_word = leading_word(prefix);

  bool is_own(std::string_view key) const {
    constexpr size_t kWord = sizeof(uint64_t);
    if (key.size() < kWord || prefix.size() > kWord) return key.starts_with(prefix);
    return (get_u64_be(key.data()) ^ prefix_word) >> 8 * (kWord - prefix.size()) == 0;
  }
  bool pass(std::string_view key, std::string_view value) const {
    if (!is_own(key)) return false;
    ++reads.walked;
    reads.row_bytes += key.size() + value.size();
    return visit(key.substr(prefix.size()), value);
  }
};

}  // namespace

Body::Body(Keyspace& keys, EventId id) : keys_(keys), id_(id) {
  append_body_id(id_bytes_, id);
}

std::optional<std::string_view> Body::find(char table, std::string_view key) {
  const std::optional<std::string_view> value = keys_.view().element(row_key(table, key));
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

void Body::for_each(char table, std::string_view start, const Visit& visit) {
  const Joined from = row_key(table, start);
  const std::string_view prefix = from.view().substr(0, id_bytes_.size() + 1);
  const BodyWalk walk{keys_.script().reads, prefix, visit};
  ++walk.reads.lookups;
  keys_.view().for_each_element(
      from, [&](std::string_view key, std::string_view value) { return walk.pass(key, value); });
}

void Body::for_each_back(char table, std::optional<std::string_view> end, const Visit& visit) {
  const Joined first = row_key(table, {});
  const std::string_view prefix = first;
  const Joined until = end ? row_key(table, *end) : row_key(static_cast<char>(table + 1), {});
  const BodyWalk walk{keys_.script().reads, prefix, visit};
  ++walk.reads.lookups;
  keys_.view().for_each_element_back(
      until, [&](std::string_view key, std::string_view value) { return walk.pass(key, value); });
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
  const Joined prefix = row_key(table, {});
  if (!row || !row->starts_with(prefix.view())) return std::nullopt;
  row->erase(0, prefix.view().size());
  return row;
}

}  // namespace kvorum::command
