#include "command/etcd/responder.h"

namespace kvorum::command::mvcc {

namespace {

// Beyond these sizes, a body only names its changes. Keys are contained for longer, because a slice
// has to read them from among the values.
constexpr size_t kContainedValuesBytesMax = 256 << 10;
constexpr size_t kContainedKeysBytesMax = 4 << 20;

}  // namespace

etcd::KeyValue key_value_of(std::string_view key, const Record& record) {
  return {
      key,         record.create_revision, record.revision(), record.version, record.value_bytes,
      record.lease};
}

bool Responder::has_room(size_t working_bytes) {
  is_too_large_ |= body_.held_bytes() + working_bytes > bytes_max_;
  return !is_too_large_;
}

void Responder::add(uint32_t tag, etcd::Form form, std::string_view key, const Record& record) {
  if (!is_wanted() || !has_room()) return;
  const bool is_key_only = form == etcd::Form::kKeyOnly;
  etcd::KeyValue kv = key_value_of(key, record);
  if (is_key_only) kv.value_bytes = 0;
  const size_t bytes = kv.field_size(tag);
  if (body_.size() + bytes > (is_key_only ? kContainedKeysBytesMax : kContainedValuesBytesMax)) {
    return body_.refer(tag, form, record.id, bytes);
  }
  const std::string_view value = is_key_only ? "" : reader_.value(record).value_or("");
  kv.append_to(body_.literal(), tag, value);
}

}  // namespace kvorum::command::mvcc
