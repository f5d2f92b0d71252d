//   row = hashes changes:varint history:hashes set_at:varint of_single_node:varint
//         { node:varint run:varint option:string changes:varint }
#include "command/acl/shared_password.h"

#include <algorithm>

#include "base/bytes.h"
#include "state/cache/cache_rules.h"
#include "state/collection/stored.h"
#include "state/keyspace.h"

namespace kvorum::command::acl {
namespace {

constexpr size_t kPasswordHistoryMax = 32;

std::string shared_password_row() {
  return std::string(kAfterBodies).append("W");
}

bool are_hashes(const PasswordHashes& hashes) {
  return std::ranges::all_of(
      hashes, [](const std::string& hash) { return hash.size() == kPasswordHashBytes; });
}

std::string first_hash(const PasswordHashes& hashes) {
  return hashes.empty() ? std::string() : hashes.front();
}

}  // namespace

void add_passwords(User& user, const PasswordHashes& hashes) {
  if (!hashes.empty()) user.any_password = false;
  user.password_hashes.insert(user.password_hashes.end(), hashes.begin(), hashes.end());
}

std::string encode(const PasswordReport& report) {
  std::string bytes;
  ByteWriter writer(bytes);
  writer.varint(report.node);
  writer.varint(report.run);
  writer.varint(report.joins ? 1 : 0);
  writer.string(report.started);
  write_strings(writer, report.option);
  if (report.wanted) write_strings(writer, *report.wanted);
  return bytes;
}

std::optional<PasswordReport> decode_password_report(std::string_view bytes) {
  ByteReader reader(bytes);
  PasswordReport report{reader.varint(), reader.varint(), reader.varint() != 0,
                        std::string(reader.string()), read_strings(reader)};
  if (reader.ok() && !reader.done()) report.wanted = read_strings(reader);
  const bool valid = reader.ok() && reader.done() && report.run != 0 && are_hashes(report.option) &&
                     (!report.wanted || are_hashes(*report.wanted));
  return valid ? std::optional(std::move(report)) : std::nullopt;
}

SharedPassword SharedPassword::read(storage::View& view) {
  SharedPassword password;
  const std::optional<std::string_view> stored = view.element(shared_password_row());
  if (!stored) return password;
  ByteReader reader(*stored);
  password.hashes_ = read_strings(reader);
  password.changes_ = reader.varint();
  password.history_ = read_strings(reader);
  password.set_at_ = reader.varint();
  password.of_single_node_ = reader.varint() != 0;
  while (reader.ok() && !reader.done()) {
    Start& start = password.starts_[reader.varint()];
    start = {reader.varint(), std::string(reader.string()), reader.varint()};
  }
  return password;
}

void SharedPassword::write(Keyspace& keys) const {
  std::string bytes;
  ByteWriter writer(bytes);
  write_strings(writer, hashes_);
  writer.varint(changes_);
  write_strings(writer, history_);
  writer.varint(set_at_);
  writer.varint(of_single_node_ ? 1 : 0);
  for (const auto& [node, start] : starts_) {
    writer.varint(node);
    writer.varint(start.run);
    writer.string(start.option);
    writer.varint(start.changes);
  }
  keys.put_element(shared_password_row(), bytes);
}

bool SharedPassword::was_replaced(std::string_view hash, UnixMillis since) const {
  return set_at_ != 0 && set_at_ >= since && history_.size() > 1 &&
         history_[history_.size() - 2] == hash;
}

// A cluster that needs a login reports even without the option. That tells its members from later
// ones, whose option must not add a password.
bool SharedPassword::awaits(const PasswordReport& report, const raft::Configuration& cluster,
                            bool is_open) const {
  if (starts_.empty()) return !report.option.empty() || !is_open;
  const auto start = starts_.find(report.node);
  if (start != starts_.end() && start->second.run == report.run) return false;
  const bool alone = cluster.members.size() == 1;
  if (cluster.level.has_lasting_password() || !outlasts_option(report, alone)) return true;
  // Other members may be leaving out their options at the same time.
  const bool had_option = start != starts_.end() && !start->second.option.empty();
  return !had_option && !start_sets_option(report, alone, is_open);
}

void SharedPassword::hear(const PasswordReport& report, const raft::Configuration& cluster,
                          bool is_open, UnixMillis now) {
  if (starts_.empty()) {
    for (const raft::Member& member : cluster.members) starts_[member.id.value()] = {};
  }
  std::erase_if(starts_, [&cluster](const auto& start) {
    return std::ranges::count(cluster.members, raft::NodeId(start.first), &raft::Member::id) == 0;
  });
  const bool alone = cluster.members.size() == 1;
  if (!alone) of_single_node_ = false;
  const auto known = starts_.find(report.node);
  if (known == starts_.end() || known->second.run != report.run) {
    note_start(report, cluster.level, alone, is_open);
  }
  if (!report.wanted) return;
  change(*report.wanted);
  set_at_ = now;
  of_single_node_ = alone;
}

void SharedPassword::set(const PasswordHashes& hashes, UnixMillis command_at) {
  change(hashes);
  set_at_ = command_at;
}

void SharedPassword::revoke() {
  change({});
  of_single_node_ = false;
}

void SharedPassword::note_start(const PasswordReport& report, FeatureLevel level, bool alone,
                                bool is_open) {
  const auto known = starts_.find(report.node);
  // Below the feature level, members could have different passwords. Their clients keep working.
  const bool adds = known != starts_.end() && known->second.run == 0 && changes_ == 1 &&
                    set_at_ == 0 && first_hash(report.option) == report.started;
  const bool keeps_password = level.has_lasting_password() && outlasts_option(report, alone);
  if (!keeps_password && start_sets_option(report, alone, is_open)) {
    change(report.option);
    of_single_node_ = alone;
  } else if (adds) {
    for (const std::string& hash : report.option) {
      if (std::ranges::count(hashes_, hash) == 0) hashes_.push_back(hash);
    }
  }
  starts_[report.node] = {report.run, report.started, changes_};
}

bool SharedPassword::start_sets_option(const PasswordReport& report, bool alone,
                                       bool is_open) const {
  const auto known = starts_.find(report.node);
  const bool is_new = known == starts_.end();
  // As in Redis, a single node starts with its option. So does one that was restored from a backup.
  if (alone && (is_new ? !report.option.empty() || !report.joins : of_single_node_)) return true;
  const bool is_first = changes_ == 0 && !report.option.empty();
  // These options may ask for more than the cluster does, but must not grant anything.
  if (is_new || first_hash(report.option) != report.started) return is_first && is_open;
  return known->second.run == 0 ? is_first : edit_sets_option(report, known->second);
}

// Whether the member has no option, and the password is not one that its option had set. A single
// node's option sets the password at each start. A member's may only have followed a CONFIG SET.
bool SharedPassword::outlasts_option(const PasswordReport& report, bool alone) const {
  if (!report.option.empty() || hashes_.empty()) return false;
  const auto before = starts_.find(report.node);
  return before == starts_.end() || std::ranges::count(hashes_, before->second.option) == 0 ||
         (set_at_ != 0 && !(alone && of_single_node_));
}

bool SharedPassword::edit_sets_option(const PasswordReport& report, const Start& before) const {
  if (report.started == before.option) return false;
  if (report.started.empty()) {
    // One member whose option was forgotten must not open the cluster.
    return std::ranges::all_of(starts_, [&report](const auto& other) {
      return other.first == report.node || (other.second.run != 0 && other.second.option.empty());
    });
  }
  // An option that has only followed the cluster may have been overtaken since.
  const size_t recent = std::min<uint64_t>(history_.size(), changes_ - before.changes + 1);
  return std::count(history_.end() - static_cast<ptrdiff_t>(recent), history_.end(),
                    report.started) == 0;
}

void SharedPassword::change(const PasswordHashes& hashes) {
  const bool is_other = first_hash(hashes) != first_hash(hashes_);
  hashes_ = hashes;
  if (!is_other) return;
  ++changes_;
  set_at_ = 0;
  if (history_.size() == kPasswordHistoryMax) history_.erase(history_.begin());
  history_.push_back(first_hash(hashes));
}

}  // namespace kvorum::command::acl
