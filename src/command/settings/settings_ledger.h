// SettingsLedger: the rule by which the members' options change the cluster settings. To tell an
// edited option from an outdated one, the replicated state has digests of each member's options.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "command/settings/setting_table.h"
#include "raft/types.h"
#include "storage/store/store.h"

namespace kvorum::command {

// Where a member's options list users. The numbers are part of the log.
enum class UserSource : uint8_t {
  kUnknown,  // a YAML file without acl.file, which says nothing about users
  kNone,
  kFile,   // acl.file
  kRedis,  // Redis' options, where a missing user is a removed user
};

//   report   = node run is_late imposes_users source options:settings prefixes serves_etcd saves
//              saved:settings rewritten:settings wanted:settings
//   settings = count (name:string value:string)*
// Numbers are varints.
struct SettingsReport {
  uint64_t node = 0;
  uint64_t run = 0;      // differs between starts
  bool is_late = false;  // this start was reported before, below the feature level
  // As in Redis, a single node's first report sets all its users, for example after a restore.
  bool imposes_users = false;
  UserSource source = UserSource::kUnknown;
  Settings options = {};  // those that were given at the start
  std::vector<std::string> registry_prefixes = {};
  bool serves_etcd = false;
  // How often the node has saved or loaded its users since the start, and what its file has now.
  uint64_t saves = 0;
  Settings saved = {};
  Settings rewritten = {};  // the other settings, when CONFIG REWRITE ran
  Settings wanted = {};     // by CONFIG SET

  std::string encode() const;
  static std::optional<SettingsReport> decode(std::string_view bytes);
};

//   kAfterBodies "O" -> count by_option:string* count shared:string* member*
//   member = node run saves source count (name:string digest)* count had* prefixes serves_etcd
//   had    = name:string count digest*
class SettingsLedger {
 public:
  static SettingsLedger read(storage::View& view);
  static SettingsLedger decode(std::string_view bytes);
  static std::string row();
  std::string encode() const;

  bool knows(uint64_t node) const { return members_.contains(node); }
  // Whether the member's last start was without etcd.port.
  bool lacks_etcd_port(uint64_t node) const {
    return knows(node) && !members_.at(node).serves_etcd;
  }
  // Of all members.
  std::set<std::string> registry_prefixes() const;

  // Returns what the member's start changes in `current`, if this is the first report of its run:
  // - A single node's options apply at each start, except for the users, and except over a value
  //   that it has had together with other members.
  // - An edit applies as far as it is stricter, and in full once all voters have it.
  // - Leaving out an option is an edit to the default, if that is stricter or the option had set
  //   the value.
  // - A member's first report only sets what nobody has ever set. Unchanged options set nothing.
  // - An edit that only catches up with a former value does not restore it.
  Settings hear(const SettingsReport& report, const Settings& current,
                const raft::Configuration& cluster);
  // Whether hear() would take this option as new.
  bool is_edited(const SettingsReport& report, std::string_view name) const;
  void note_command(const Settings& wanted, const raft::Configuration& cluster);

 private:
  struct Member {
    uint64_t run = 0;
    uint64_t saves = 0;
    UserSource source = UserSource::kUnknown;
    std::map<std::string, uint64_t, std::less<>> options;
    // What its options may catch up with, the newest last. Since its start: the cluster's
    // passwords, and what it has rewritten. Since its last edit of a user: the versions in other
    // members' files.
    std::map<std::string, std::vector<uint64_t>, std::less<>> had;
    std::vector<std::string> registry_prefixes;
    bool serves_etcd = false;

    std::optional<uint64_t> option(std::string_view name) const;
    bool has_had(std::string_view name, uint64_t digest) const;
    void note_had(std::string_view name, uint64_t digest);
  };
  // One start of a member. `before` is null for its first report.
  struct Start {
    const SettingsReport& report;
    const Member* before;
    const Settings& current;
    const raft::Configuration& cluster;
  };

  Settings hear_start(const SettingsReport& report, const Settings& current,
                      const raft::Configuration& cluster);
  // The setting's value after the start; nothing if the start has no say.
  std::optional<std::string> decide(const Start& start, const std::string& name) const;
  bool do_voters_agree(const Start& start, std::string_view name) const;
  void hear_save(const SettingsReport& report);
  void note_origin(const std::string& name, bool by_option, const raft::Configuration& cluster);
  void note_credential(std::string_view name, std::string_view value, uint64_t except);

  std::set<std::string, std::less<>> by_option_;  // the settings whose value an option has set
  std::set<std::string, std::less<>> shared_;     // those that were set for several members
  std::map<uint64_t, Member> members_;
};

}  // namespace kvorum::command
