#include "state/collection/edit.h"

namespace kvorum::command {

void CollectionEdit::tell(const EventKind& event, std::optional<std::string_view> detail) {
  if (!first_ && !old_) keys_.announce_new(key_);
  const bool again = told_.test(event.number);
  const EventId id = keys_.tell(again ? events::repeated(event) : event, key_, detail);
  told_.set(event.number);
  if (!first_) first_ = id;
}

void CollectionEdit::finish(std::string_view stored, bool empty) {
  if (!first_) return;
  if (!empty) return keys_.put_collection(key_, old_, stored, type_, *first_);
  if (old_) keys_.remove(key_, *old_, events::kDel, Keyspace::Value::kEmptied);
}

}  // namespace kvorum::command
