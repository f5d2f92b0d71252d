// Caller: the sender of an item in a batch. With it, the executor can check the item again if the
// users have changed since its node checked it (user_versions.h).
//
//   caller = (nothing)                 the default user, whose login is confirmed
//          | login:u8 user:bytes hash  the hash of the password, only with Login::kPassword
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "command/acl/user.h"

namespace kvorum::command::acl {

struct Caller {
  // A connection keeps its user when the password changes. So a login only has to be right until
  // its node has confirmed that it had the newest users at that moment. The numbers are stored.
  enum class Login : uint8_t {
    kNode = 0,  // the node itself, which needs no permission
    kConfirmed = 1,
    kOpen = 2,  // none, because the user needed no password
    kPassword = 3,
    kCertificate = 4,  // also for the clients that a node has itself, such as its DNS port
  };

  Login login = Login::kConfirmed;
  std::string_view user = kDefaultUser;
  std::string_view password_hash = {};

  // The result points into `bytes`.
  static Caller decode(std::string_view bytes);
  std::string encode() const;
  // Whether the login is still right for this version of its user.
  bool may_log_in_as(const User& current) const;
};

// A Caller with Login::kNode.
inline constexpr std::string_view kNodeAsCaller{"\0\0", 2};

}  // namespace kvorum::command::acl
