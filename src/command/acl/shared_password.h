// SharedPassword: the passwords that `requirepass` gives the default user, in the replicated state.
// They hold besides those from ACL SETUSER. Only hashes are stored. Below
// FeatureLevel::has_settings(), reports change them, and the state has each member's option too.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/feature_level.h"
#include "command/acl/user.h"
#include "raft/types.h"
#include "storage/store/store.h"

namespace kvorum::command {
class Keyspace;
}

namespace kvorum::command::acl {

inline constexpr size_t kPasswordHashBytes = 64;
// Of a password, and then of its other spellings. Empty: no password.
using PasswordHashes = std::vector<std::string>;

// With any of them, the user no longer accepts every password.
void add_passwords(User& user, const PasswordHashes& hashes);

// What a member tells the cluster about its option.
struct PasswordReport {
  uint64_t node = 0;
  uint64_t run = 0;            // differs between starts; not 0
  bool joins = false;          // its options name other members
  std::string started = {};    // the hash of the option at the start; empty for none
  PasswordHashes option = {};  // differs from `started` after a CONFIG SET below the feature level
  std::optional<PasswordHashes> wanted = {};  // by CONFIG SET
};

//   report = node:varint run:varint joins:varint started:string option:hashes [wanted:hashes]
//   hashes = count:varint string*
std::string encode(const PasswordReport& report);
std::optional<PasswordReport> decode_password_report(std::string_view bytes);

class SharedPassword {
 public:
  static SharedPassword read(storage::View& view);
  void write(Keyspace& keys) const;

  const PasswordHashes& hashes() const { return hashes_; }
  bool was_ever_set() const { return changes_ > 0; }
  bool is_from_option() const { return !hashes_.empty() && set_at_ == 0; }
  bool knows(uint64_t node) const { return starts_.contains(node); }
  // Whether this is the hash of the password that a CONFIG SET has replaced, and the last
  // CONFIG SET was at `since` or later.
  bool was_replaced(std::string_view hash, UnixMillis since) const;

  // Whether the member has to report this start. `is_open`: the default user's own rules need no
  // login. A report waits for the feature level at which it removes no password by mistake.
  bool awaits(const PasswordReport& report, const raft::Configuration& cluster, bool is_open) const;
  // Only the first report of a run counts as a start.
  void hear(const PasswordReport& report, const raft::Configuration& cluster, bool is_open,
            UnixMillis now);
  // `command_at` is the time of the CONFIG SET, or 0 if an option sets it.
  void set(const PasswordHashes& hashes, UnixMillis command_at);
  // For a rule of ACL SETUSER that removes the password.
  void revoke();

 private:
  struct Start {
    uint64_t run = 0;      // 0: it was a member before the first report, and has not reported
    std::string option;    // a hash, or empty
    uint64_t changes = 0;  // `changes_` at that time
  };

  bool start_sets_option(const PasswordReport& report, bool alone, bool is_open) const;
  bool outlasts_option(const PasswordReport& report, bool alone) const;
  bool edit_sets_option(const PasswordReport& report, const Start& before) const;
  void note_start(const PasswordReport& report, FeatureLevel level, bool alone, bool is_open);
  void change(const PasswordHashes& hashes);

  PasswordHashes hashes_;
  uint64_t changes_ = 0;
  std::vector<std::string> history_;  // the first hash after each recent change; the newest last
  UnixMillis set_at_ = 0;             // of the last CONFIG SET; 0 after a change of another kind
  bool of_single_node_ = true;        // no other member can have relied on the password
  std::map<uint64_t, Start> starts_;  // by member
};

}  // namespace kvorum::command::acl
