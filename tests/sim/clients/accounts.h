// Accounts: users whose password and keys are replaced, or who are removed, while clients log in on
// all nodes. Whoever is up to date must know a version that no acknowledged change has replaced,
// and that version must allow its own password and keys, and no others. No write of a replaced
// version takes effect, whatever its node knows.
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "command/acl/stored_users.h"
#include "tests/sim/clients/workload.h"
#include "tests/sim/cluster/mutation.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class Node;

// The users as a client loop knows them. Like server::Users, it only reads them again when the
// applier says that they may have changed.
class KnownUsers {
 public:
  const command::acl::StoredUsers& refresh(Node& node, storage::View& view, Mutation mutation);
  // Of the last refresh().
  const command::acl::StoredUsers& users() const { return users_; }
  uint64_t users_version() const { return users_version_; }

 private:
  uint64_t users_version_ = 0;
  std::optional<uint64_t> version_;
  uint64_t snapshots_ = 0;
  command::acl::StoredUsers users_;
};

class Accounts final : public Workload {
 public:
  Accounts(World& world, const command::CommandTable& table, bool scripts);
  Task draw() override;
  // A write by one of the users that a node knows, however old they are. Nothing if it has none.
  std::optional<Task> draw_as_user(raft::NodeId node, const KnownUsers& known);
  void check_final_state(const Ask& ask) override;
  // Checks a random user in what an up-to-date node knows, for a request that was sent at `asked`.
  void check_login(raft::NodeId node, const command::acl::StoredUsers& users, Time asked);
  void check_all(raft::NodeId node, const command::acl::StoredUsers& users) const;

 private:
  static constexpr size_t kAccounts = 3;

  // Its number is part of the password and of the keys that it grants.
  struct Change {
    bool removes = false;
    bool refused = false;
    Time asked = 0;
    std::optional<Time> acknowledged = std::nullopt;
  };

  Task change(size_t account);
  Task trespass();
  void check(raft::NodeId node, const command::acl::StoredUsers& users, size_t account,
             Time asked) const;
  void check_permissions(raft::NodeId node, std::string_view stored, size_t version) const;

  World& world_;
  const command::CommandTable& table_;
  const bool scripts_;
  std::array<std::vector<Change>, kAccounts> changes_;
};

}  // namespace kvorum::sim
