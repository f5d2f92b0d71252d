// Users: a client loop's copy of the replicated users. It gives each session its account, and ends
// what a session may no longer do. Used by the loop's thread only.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "command/acl/shared_password.h"
#include "command/acl/stored_users.h"
#include "command/settings/setting_table.h"
#include "server/client/client_context.h"
#include "server/client/cluster/cluster_parts.h"
#include "server/client/users/recent_logins.h"
#include "server/session/account.h"
#include "state/denial.h"

namespace kvorum::server {

class WriteBatcher;

class Users {
 public:
  Users(ClusterParts& loop, WriteBatcher& writes)
      : parts_(loop), loop_(loop.context), writes_(writes), logins_(loop_.node) {}

  // Call this before commands run or changes are delivered. Cheap if nothing has changed.
  void refresh();
  void finish_turn() { logins_.finish_turn(); }
  // Call this regularly.
  void tick();
  // Whether the accounts were made while the node was joining, and so are not the cluster's.
  bool are_preliminary() const { return preliminary_; }
  // Whether the leader has told this node of newer users.
  bool are_outdated() const;
  // See command/acl/user_versions.h.
  uint64_t version() const { return users_version_; }
  // Whether the node has other members, or is to join them.
  bool are_shared() const;

  using Accounts = std::map<std::string, std::shared_ptr<const Account>, std::less<>>;
  const Accounts& all() const { return accounts_; }
  // Without `requirepass`.
  const command::acl::StoredUsers& stored() const { return stored_; }
  // Null if there is no such user.
  std::shared_ptr<const Account> find(std::string_view name) const;
  // A new user if there is none. Unlike find(), it follows a CONFIG SET in the same pipeline.
  command::acl::User current(std::string_view name) const;
  // Whether there is a password that the session could guess.
  bool are_protected(const Session& session) const;

  // For a new connection, and after RESET.
  void admit(Session& session);
  // Before its commands run.
  void confirm(Session& session);
  bool is_right(const Session& session, std::string_view name, std::string_view password) const;
  bool log_in(Session& session, std::string_view name, std::string_view password);
  // A program that changes `requirepass` on one member after the other still comes with the old
  // password, or with none. Whether AUTH confirms it, although the session gains nothing by it:
  bool tolerates(const Session& session, std::string_view name, std::string_view password) const;
  // Whether the command is its CONFIG SET, whose value then serves as the login:
  bool logs_in_by_setting(const Session& session, const command::CommandSpec& spec,
                          command::Args args) const;
  // For a pending certificate, once this node cannot learn of any more users.
  void give_up_certificate(Session& session);
  // The error for a login that is not right.
  std::string_view login_refusal(const Session& session) const;

  // nullopt if the session may run the command. Keys are not qualified.
  std::optional<command::acl::Denial> check(const Session& session,
                                            const command::CommandSpec& spec, command::Args args,
                                            uint32_t database) const;
  // For ACL LOG. `context` is a literal; by default it follows from the session.
  void note_denial(const Session& session, std::string_view user,
                   const command::acl::Denial& denial, std::string_view context = {});

  // In Redis, `requirepass` and the passwords of the default user replace each other. Here both
  // hold, so a node in place of a Redis refuses a change that would leave a revoked one valid.
  Status check_requirepass(std::string_view password) const;
  Status check_passwords(const command::acl::User& changed) const;
  // Whether `requirepass` is the cluster's, instead of this node's option.
  bool shares_password() const { return shares_password_; }
  // Runs between a successful change and its reply, which it releases with `answer`.
  using AfterChange = std::function<void(std::function<void()> answer)>;
  // Sends a command of command/acl/stored_users.h, and replies once it is applied.
  void change(ClientContext& client, std::string_view kind, const std::vector<std::string>& words,
              AfterChange succeeded = {});
  // Call these with the reply of each change, the first one only if the session still exists.
  void change_answered(Session& session, std::string_view reply);
  void change_ended(uint64_t session_id, std::string_view reply, std::function<void()> answer);

 private:
  static void forget_login(Session& session);
  std::shared_ptr<const Account> make_account(std::string_view stored) const;
  // Those of `outdated` that `current` lacks are removed.
  void update_accounts(const std::vector<std::string>& outdated, command::acl::StoredUsers current);
  void apply_options(command::acl::User& user) const;
  // `by_cluster`: the replicated state has changed, and not only an option of this node.
  void update_sessions(bool by_cluster);
  bool outlasts_its_login(const Session& session) const;
  // Of the password that a login has given, or that is sealed in its token for the etcd port.
  std::string hash_of_login(const Session& session, std::string_view name,
                            std::string_view secret) const;
  bool is_just_replaced(std::string_view name, std::string_view password_hash) const;
  void try_certificate(Session& session);
  void switch_account(Session& session, std::shared_ptr<const Account> account);
  void renew_states(Session& session, const Account& before);
  bool may_keep_listening(const Session& session, const Account& before) const;
  void follow_password(command::acl::SharedPassword stored, const command::Settings& pending,
                       bool is_open);
  command::acl::PasswordHashes password_hashes() const;
  // Whether the cluster has a password that is not this node's option.
  bool has_other_password() const;

  ClusterParts& parts_;
  LoopContext& loop_;
  WriteBatcher& writes_;
  // What the accounts were made of.
  std::optional<uint64_t> version_;
  uint64_t users_version_ = 0;
  ReportForm reported_ = ReportForm::kNone;
  std::string requirepass_;
  bool shares_password_ = false;
  command::acl::SharedPassword password_;  // as it is once the node's options are reported
  command::acl::StoredUsers stored_;
  bool preliminary_ = false;

  RecentLogins logins_;
  Accounts accounts_;
  std::map<uint64_t, AfterChange> after_change_;                               // by session
  std::map<const PortPolicy*, std::shared_ptr<const Account>> port_accounts_;  // made when needed
  std::atomic<size_t> denials_queued_{0};  // on their way to loop 0
};

}  // namespace kvorum::server
