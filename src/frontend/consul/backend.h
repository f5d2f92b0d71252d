// Backend: what the Consul port needs from its node. Called on the port's thread; no call blocks.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "client/login_link.h"
#include "net/address.h"

namespace kvorum::client {
struct Record;
}

namespace kvorum::consul {

struct Request;

// What a user may see of the keys that the port holds in memory.
struct Rights {
  struct Area {
    std::string prefix;
    bool is_whole = false;  // all keys with the prefix are readable
  };

  bool needs_password = true;
  bool reads_all = false;
  std::function<bool(std::string_view key)> may_read = [](std::string_view) { return false; };
  std::vector<Area> areas{};  // unless reads_all, each readable key is in one of these
  // With SET, and with the other commands of a registry::Plan. The node enforces both by itself.
  std::function<bool(std::string_view key)> may_write = [](std::string_view) { return false; };
  std::function<bool(std::string_view key)> may_plan = [](std::string_view) { return false; };
  // It may write some keys of the registry or of sessions, so its machine may get a node.
  bool may_register = false;
};

struct Member {
  uint64_t id = 0;
  net::Address address;  // for Redis clients
  bool self = false;
  bool leader = false;
  bool voter = false;
  bool down = false;
  bool nearby = false;  // at the site of this member
};

class Backend {
 public:
  // A link for reading has the level EVENTUAL, and one for writing LINEARIZABLE.
  enum class Purpose : uint8_t { kReading, kWriting };

  virtual ~Backend() = default;
  // As the node itself, or as services.user.
  virtual client::LocalAccess own_access() = 0;
  // Serves RESP on `socket` as if `client` had connected directly.
  virtual void accept(net::Fd socket, const net::Endpoints& client, Purpose purpose) = 0;
  // Calls `done` soon, on the port's thread.
  virtual void find_rights(const std::string& user, std::function<void(Rights)> done) = 0;
  // Changes whenever a login could have another result.
  virtual uint64_t users_version() const = 0;
  // Changes more seldom: only with the cluster's users and their passwords.
  virtual uint64_t changes_of_users() const = 0;
  virtual std::vector<Member> members() const = 0;
  virtual Member self() const = 0;
  // The reply to the DNS query of an agent. The error is the body of a reply with status 400.
  virtual Result<std::string> answer_dns(const Request& request,
                                         FunctionRef<bool(const client::Record&)> may_see) = 0;
  // Whether every member reads the record of a node that is larger than an instance may be.
  virtual bool has_large_nodes() const = 0;
  virtual bool leads() const = 0;
  virtual bool knows_leader() const = 0;
  // It has been without a leader for longer than an election takes.
  virtual bool is_cut_off() const = 0;
  // How long ago this node had everything that its leader had committed.
  virtual Monotonic staleness() const = 0;
  // The keys are loaded, or cannot be until an operator acts.
  virtual void end_loading(bool is_loaded) = 0;
  virtual void warn(std::string_view message) = 0;
};

}  // namespace kvorum::consul
