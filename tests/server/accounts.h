// Accounts for sessions that no client loop has admitted.
#pragma once

#include "server/session/session.h"

namespace kvorum::server {

inline void allow_all_keys(Session& session) {
  session.account = std::make_shared<const Account>(
      Account{.readable = {.in_named = {}, .elsewhere = {true, {}}}});
  session.login.authenticated = true;
}

}  // namespace kvorum::server
