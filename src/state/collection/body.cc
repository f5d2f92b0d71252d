#include "state/collection/body.h"

#include "state/collection/stored.h"

namespace kvorum::command {

Body::Body(Keyspace& keys, EventId id) : keys_(keys), id_(id) {
  append_body_id(row_key_, id);
  id_bytes_ = row_key_.size();
}

std::string_view Body::row_key(char table, std::string_view key) {
  row_key_.resize(id_bytes_);
  row_key_.push_back(table);
  row_key_.append(key);
  return row_key_;
}

std::optional<std::string_view> Body::find(char table, std::string_view key) {
  return keys_.view().element(row_key(table, key));
}

void Body::put(char table, std::string_view key, std::string_view value) {
  keys_.put_element(row_key(table, key), value);
}

void Body::erase(char table, std::string_view key) {
  keys_.erase_element(row_key(table, key));
}

void Body::for_each(char table, std::string_view start, const Visit& visit) {
  const std::string from(row_key(table, start));
  const size_t prefix = id_bytes_ + 1;
  keys_.view().for_each_element(from, [&](std::string_view key, std::string_view value) {
    if (key.substr(0, prefix) != std::string_view(from).substr(0, prefix)) return false;
    return visit(key.substr(prefix), value);
  });
}

void Body::for_each_back(char table, std::optional<std::string_view> end, const Visit& visit) {
  const std::string first(row_key(table, {}));
  const std::string until(end ? row_key(table, *end) : row_key(static_cast<char>(table + 1), {}));
  keys_.view().for_each_element_back(until, [&](std::string_view key, std::string_view value) {
    if (!key.starts_with(first)) return false;
    return visit(key.substr(first.size()), value);
  });
}

}  // namespace kvorum::command
