// RedisUsers: Redis reads its users at each start, so a user that is removed from its options must
// lose its access here too. Changes that ACL commands have made stay until the options change.
#pragma once

#include <string>

#include "client/remote.h"
#include "command/acl/stored_users.h"
#include "config/config.h"
#include "server/client/applied_users.h"

namespace kvorum::maintenance {

class RedisUsers {
 public:
  RedisUsers(const Config& config, command::acl::StoredUsers configured);

  // Whether apply() has ever run on this data folder.
  bool were_applied() const { return were_applied_; }
  // Since the last apply() on this data folder.
  bool have_changed() const { return wanted_ != applied_; }
  // A file replaces all users. Of `user` lines, only those that have changed have an effect.
  Status apply(client::Remote node) const;

 private:
  std::string folder_;
  bool has_file_;
  bool were_applied_ = false;
  command::acl::StoredUsers configured_;
  server::UserHashes wanted_;
  server::UserHashes applied_;
};

}  // namespace kvorum::maintenance
