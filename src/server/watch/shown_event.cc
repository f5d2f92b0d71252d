#include "server/watch/shown_event.h"

#include "server/session/authentication.h"
#include "state/database.h"
#include "state/previous.h"

namespace kvorum::server {

namespace {

// Nothing for an event that keys of all types have. Its value, if any, is a string.
std::optional<storage::ValueType> type_changed_by(const command::EventKind& kind) {
  switch (kind.notify) {
    case command::NotifyClass::kString:
      return storage::ValueType::kString;
    case command::NotifyClass::kList:
      return storage::ValueType::kList;
    case command::NotifyClass::kSet:
      return storage::ValueType::kSet;
    case command::NotifyClass::kHash:
      return storage::ValueType::kHash;
    case command::NotifyClass::kZset:
      return storage::ValueType::kZset;
    case command::NotifyClass::kStream:
      return storage::ValueType::kStream;
    default:
      return std::nullopt;
  }
}

}  // namespace

bool may_read_as(const Session& session, std::string_view key, storage::ValueType type) {
  const uint32_t database = command::split_key(key).database;
  const command::acl::Patterns& readable = session.account->readable.as(type).in(database);
  return readable.all || readable.allow(command::shown_key(key), command::acl::kMayRead);
}

std::optional<command::HistoryEvent> shown_event(const Session& session,
                                                 const command::HistoryEvent& event) {
  using enum storage::ValueType;
  if (session.account->readable.by_type.empty()) return event;
  const auto may_read = [&](storage::ValueType type) {
    return may_read_as(session, event.key, type);
  };
  const command::EventKind& kind = command::events::first_of(*event.kind);
  const std::optional<storage::ValueType> type = type_changed_by(kind);
  command::HistoryEvent shown = event;
  if (!may_read(type.value_or(kString))) {
    const bool replaces =
        !type || kind.number == command::events::kSet.number || kind.name.ends_with("store");
    if (!replaces) return std::nullopt;
    shown.value.reset();
    shown.delta = {};
  }
  // For the event of a field, the replaced string is that of the field.
  const command::Previous::Kind replaced = command::Previous::stored_in(event).kind;
  const bool is_of_hash = replaced == command::Previous::Kind::kHash || type == kHash;
  const bool has_content = replaced == command::Previous::Kind::kHash ||
                           replaced == command::Previous::Kind::kString ||
                           replaced == command::Previous::Kind::kPrefix;
  if (has_content && !may_read(is_of_hash ? kHash : kString)) shown.previous = {};
  return shown;
}

}  // namespace kvorum::server
