// What a connection gets of a change whose key it may see: values only of the types that its user
// can read with a command (README.md, "Who may see which key").
#pragma once

#include <optional>
#include <string_view>

#include "server/session/session.h"
#include "state/event.h"
#include "storage/store/store.h"

namespace kvorum::server {

// Whether the user can read the qualified key if it has this type.
bool may_read_as(const Session& session, std::string_view key, storage::ValueType type);

// Nothing for a change within a type that the user cannot read. A change that may replace a key of
// any type is always shown, but without such a value. Otherwise a copy would keep the old key.
std::optional<command::HistoryEvent> shown_event(const Session& session,
                                                 const command::HistoryEvent& event);

}  // namespace kvorum::server
