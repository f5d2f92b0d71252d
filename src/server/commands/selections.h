// The check of a pattern or range of keys (base/key_selection.h) for watches and the history.
#pragma once

#include <string_view>

#include "server/client/client_context.h"

namespace kvorum::server {

// False if an error was written.
bool check_selection(ClientContext& client, std::string_view selection);

}  // namespace kvorum::server
