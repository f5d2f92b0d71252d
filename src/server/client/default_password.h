// DefaultPassword: the passwords that `requirepass` gives the default user on this node. From
// FeatureLevel::has_shared_password() on, they are the cluster's (command/acl/shared_password.h).
// Below that level, and while the node joins, they are those of its own option. Part of Users.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "command/acl/shared_password.h"
#include "command/spec.h"
#include "server/node_services.h"

namespace kvorum::server {

// The value for `requirepass`, if the command is a CONFIG SET of it.
std::optional<std::string_view> password_set_by(const command::CommandSpec& spec,
                                                command::Args args);
bool is_password_option(std::string_view name);

// Of each spelling that a client may send for the secret at `path`.
command::acl::PasswordHashes hashes_of_secret(const Config& config, const std::string& path,
                                              const std::string& secret);

class DefaultPassword {
 public:
  // Create it before the node serves clients. `warns`: it logs if the option does not apply, and
  // when the password is removed.
  DefaultPassword(NodeServices& node, bool warns);

  // Whether the option or the feature level has changed since follow().
  bool is_outdated(const Config& config) const;
  // `is_open`: the default user's own rules need no login.
  void follow(command::acl::SharedPassword stored, const raft::Configuration& cluster, bool is_open,
              bool joining);

  bool is_shared() const { return shared_; }
  // While they are not shared, they follow a CONFIG SET at once.
  command::acl::PasswordHashes hashes() const;
  // Whether the cluster has a password that is not this node's option.
  bool differs_from_option() const;
  // Whether it is this node's option, for which the node's own clients get the cluster's password.
  bool stands_in(std::string_view password) const;
  // Whether a CONFIG SET on another member has just replaced the password with this hash.
  bool was_just_replaced(std::string_view hash, UnixMillis now) const;

  // Arguments for USERS PASSWORD. The first is empty once the cluster has heard of this start.
  std::string due_report() const;
  // The node's option follows once the cluster has this password.
  std::string request(std::string_view password);

 private:
  void adopt_requested(const command::acl::SharedPassword& stored);

  NodeServices& node_;
  const bool warns_;
  bool has_told_of_option_ = false;
  command::acl::PasswordReport report_;
  std::string option_;
  bool level_shares_ = false;
  bool level_keeps_ = false;
  bool shared_ = false;
  bool report_due_ = false;
  command::acl::SharedPassword password_;  // as it is once the report is applied
  std::optional<std::string> requested_;
};

}  // namespace kvorum::server
