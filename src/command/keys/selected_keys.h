// What the commands on a selection of keys share (base/key_selection.h).
#pragma once

#include <optional>
#include <string_view>

#include "base/key_selection.h"
#include "resp/reply_writer.h"
#include "state/keyspace.h"

namespace kvorum::command {

// nullopt: an error reply was written.
std::optional<KeySelection> parse_selection(std::string_view text, resp::ReplyWriter& reply);

// The keys of the current database within `bounds` and after `after`, in byte order, until `visit`
// returns false. Includes due keys. The keys are not qualified, and the records are as stored.
void for_each_within(Keyspace& keys, const KeyBounds& bounds, std::optional<std::string_view> after,
                     const storage::View::Visit& visit);

}  // namespace kvorum::command
