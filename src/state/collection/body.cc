#include "state/collection/body.h"

#include "state/collection/stored.h"

namespace kvorum::command {
namespace {

// Counts the rows of a walk. Its lambda captures only this, so std::function does not allocate.
struct BodyWalk {
  RowReads& reads;
  std::string_view prefix;
  const Body::Visit& visit;

  bool pass(std::string_view key, std::string_view value) const {
    if (!key.starts_with(prefix)) return false;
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
  const Joined from = row_key(table, start);
  const std::string_view prefix = from.view().substr(0, id_bytes_.size() + 1);
  keys_.script().reads.lookups += 2;
  std::optional<std::string> key = keys_.view().element_after(from, skipped);
  if (!key || !key->starts_with(prefix)) return std::nullopt;
  key->erase(0, prefix.size());
  return key;
}

}  // namespace kvorum::command
