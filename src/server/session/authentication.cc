#include "server/session/authentication.h"

#include <algorithm>

namespace kvorum::server {

bool valid_client_name(std::string_view name) {
  return std::ranges::all_of(name, [](char c) { return c >= '!' && c <= '~'; });
}

}  // namespace kvorum::server
