#include "command/settings/settings_ledger.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/bytes.h"
#include "command/acl/user.h"
#include "state/collection/stored.h"

namespace kvorum::command {
namespace {

// For each member. There can be fewer users at one time.
constexpr size_t kHadNamesMax = 1 << 14;
constexpr size_t kHadVersionsMax = 32;

// In a user's digest, these bits stand for how it logs in, and the others for what it may do.
constexpr uint64_t kLoginBits = 0xffff'ffff;

uint64_t text_digest(std::string_view name, std::string_view value) {
  std::string text;
  ByteWriter(text).string(name);
  const std::string hash = acl::hash_password(text.append(value));
  uint64_t digest = 0;
  std::from_chars(hash.data(), hash.data() + 2 * sizeof(digest), digest, 16);
  return digest;
}

uint64_t setting_digest(std::string_view name, std::string_view value) {
  if (!is_user_setting(name) || value.empty()) return text_digest(name, value);
  acl::User login = acl::decode_user(value);
  const acl::User rules{.selectors = std::exchange(login.selectors, acl::User().selectors)};
  return (text_digest(name, acl::encode(login)) & kLoginBits) |
         (text_digest(name, acl::encode(rules)) & ~kLoginBits);
}

// The half of a user that an edit leaves alone stays as commands have made it. So an edit of the
// rules restores no password, and no user. `edited` has the bits in which the digests differ.
std::string edited_user(std::string_view now, std::string_view wanted, uint64_t edited) {
  acl::User user = acl::decode_user(wanted);
  if (now.empty()) {
    const bool stays_removed = (edited & kLoginBits) == 0 && user.name != acl::kDefaultUser;
    return std::string(stays_removed ? now : wanted);
  }
  acl::User stored = acl::decode_user(now);
  if ((edited & ~kLoginBits) != 0) stored.selectors = user.selectors;
  user.selectors = stored.selectors;
  return acl::encode((edited & kLoginBits) != 0 ? user : stored);
}

bool is_cluster_member(const raft::Configuration& cluster, uint64_t node) {
  return std::ranges::count(cluster.members, raft::NodeId(node), &raft::Member::id) > 0;
}

void write_settings(ByteWriter& writer, const Settings& settings) {
  writer.varint(settings.size());
  for (const auto& [name, value] : settings) {
    writer.string(name);
    writer.string(value);
  }
}

// False if a name is unknown.
bool read_settings_into(ByteReader& reader, Settings& settings) {
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    const std::string name(reader.string());
    if (find_setting(name) == nullptr) return false;
    settings[name] = reader.string();
  }
  return true;
}

}  // namespace

std::string SettingsReport::encode() const {
  std::string bytes;
  ByteWriter writer(bytes);
  writer.varint(node);
  writer.varint(run);
  writer.varint(is_late ? 1 : 0);
  writer.varint(imposes_users ? 1 : 0);
  writer.varint(static_cast<uint64_t>(source));
  write_settings(writer, options);
  write_strings(writer, registry_prefixes);
  writer.varint(serves_etcd ? 1 : 0);
  writer.varint(saves);
  write_settings(writer, saved);
  write_settings(writer, rewritten);
  write_settings(writer, wanted);
  return bytes;
}

std::optional<SettingsReport> SettingsReport::decode(std::string_view bytes) {
  ByteReader reader(bytes);
  SettingsReport report{reader.varint(), reader.varint(), reader.varint() != 0,
                        reader.varint() != 0, static_cast<UserSource>(reader.varint())};
  if (!read_settings_into(reader, report.options)) return std::nullopt;
  report.registry_prefixes = read_strings(reader);
  report.serves_etcd = reader.varint() != 0;
  report.saves = reader.varint();
  const bool valid = read_settings_into(reader, report.saved) &&
                     read_settings_into(reader, report.rewritten) &&
                     read_settings_into(reader, report.wanted) && reader.ok() && reader.done();
  return valid ? std::optional(std::move(report)) : std::nullopt;
}

std::string SettingsLedger::row() {
  return std::string(kAfterBodies).append("O");
}

SettingsLedger SettingsLedger::read(storage::View& view) {
  if (const std::optional<std::string_view> stored = view.element(row())) return decode(*stored);
  SettingsLedger ledger;
  if (acl::SharedPassword::read(view).is_from_option()) {
    ledger.by_option_.insert(setting::kPassword);
  }
  return ledger;
}

SettingsLedger SettingsLedger::decode(std::string_view bytes) {
  SettingsLedger ledger;
  ByteReader reader(bytes);
  for (std::string& name : read_strings(reader)) ledger.by_option_.insert(std::move(name));
  for (std::string& name : read_strings(reader)) ledger.shared_.insert(std::move(name));
  while (reader.ok() && !reader.done()) {
    Member& member = ledger.members_[reader.varint()];
    member.run = reader.varint();
    member.saves = reader.varint();
    member.source = static_cast<UserSource>(reader.varint());
    for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
      const std::string name(reader.string());
      member.options[name] = reader.varint();
    }
    for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
      std::vector<uint64_t>& digests = member.had[std::string(reader.string())];
      digests.resize(std::min<uint64_t>(reader.varint(), kHadVersionsMax));
      for (uint64_t& digest : digests) digest = reader.varint();
    }
    member.registry_prefixes = read_strings(reader);
    member.serves_etcd = reader.varint() != 0;
  }
  return ledger;
}

std::string SettingsLedger::encode() const {
  std::string bytes;
  ByteWriter writer(bytes);
  write_strings(writer, {by_option_.begin(), by_option_.end()});
  write_strings(writer, {shared_.begin(), shared_.end()});
  for (const auto& [node, member] : members_) {
    writer.varint(node);
    writer.varint(member.run);
    writer.varint(member.saves);
    writer.varint(static_cast<uint64_t>(member.source));
    writer.varint(member.options.size());
    for (const auto& [name, digest] : member.options) {
      writer.string(name);
      writer.varint(digest);
    }
    writer.varint(member.had.size());
    for (const auto& [name, digests] : member.had) {
      writer.string(name);
      writer.varint(digests.size());
      for (const uint64_t digest : digests) writer.varint(digest);
    }
    write_strings(writer, member.registry_prefixes);
    writer.varint(member.serves_etcd ? 1 : 0);
  }
  return bytes;
}

std::set<std::string> SettingsLedger::registry_prefixes() const {
  std::set<std::string> prefixes;
  for (const auto& [node, member] : members_) {
    prefixes.insert(member.registry_prefixes.begin(), member.registry_prefixes.end());
  }
  return prefixes;
}

std::optional<uint64_t> SettingsLedger::Member::option(std::string_view name) const {
  const auto found = options.find(name);
  return found == options.end() ? std::nullopt : std::optional(found->second);
}

bool SettingsLedger::Member::has_had(std::string_view name, uint64_t digest) const {
  const auto found = had.find(name);
  return found != had.end() && std::ranges::count(found->second, digest) > 0;
}

void SettingsLedger::Member::note_had(std::string_view name, uint64_t digest) {
  if (option(name) == digest || has_had(name, digest)) return;
  if (had.size() >= kHadNamesMax && is_user_setting(name) && !had.contains(name))
    had.erase(had.lower_bound(setting::kUser));
  std::vector<uint64_t>& digests = had[std::string(name)];
  if (digests.size() == kHadVersionsMax) digests.erase(digests.begin());
  digests.push_back(digest);
}

Settings SettingsLedger::hear(const SettingsReport& report, const Settings& current,
                              const raft::Configuration& cluster) {
  std::erase_if(members_, [&cluster](const auto& member) {
    return !is_cluster_member(cluster, member.first);
  });
  if (!is_cluster_member(cluster, report.node)) return {};
  const auto known = members_.find(report.node);
  const bool starts = known == members_.end() || known->second.run != report.run;
  Settings changes = starts ? hear_start(report, current, cluster) : Settings();
  hear_save(report);
  for (const auto& [name, value] : report.rewritten) {
    members_[report.node].note_had(name, setting_digest(name, value));
  }
  return changes;
}

Settings SettingsLedger::hear_start(const SettingsReport& report, const Settings& current,
                                    const raft::Configuration& cluster) {
  const auto known = members_.find(report.node);
  const Start start{report, known == members_.end() ? nullptr : &known->second, current, cluster};
  Member now{report.run, 0, report.source, {}, {}, report.registry_prefixes, report.serves_etcd};
  std::set<std::string> names;
  for (const auto& [name, value] : report.options) {
    now.options[name] = setting_digest(name, value);
    names.insert(name);
  }
  if (start.before != nullptr) {
    // Options that do not list users remove none.
    const bool keeps_users =
        report.source == UserSource::kUnknown ||
        (report.source == UserSource::kNone && start.before->source != UserSource::kRedis);
    if (keeps_users) now.source = start.before->source;
    for (const auto& option : start.before->options) {
      if (keeps_users && is_user_setting(option.first)) {
        now.options.insert(option);
      } else {
        names.insert(option.first);
      }
    }
    for (const auto& had : start.before->had) {
      const bool is_edited = now.option(had.first) != start.before->option(had.first);
      if (is_user_setting(had.first) && !is_edited) now.had.insert(had);
    }
  }
  Settings changes;
  for (const std::string& name : names) {
    std::optional<std::string> value = decide(start, name);
    if (!value) continue;
    const bool is_own = !value->empty() && *value == setting_in(report.options, name);
    note_origin(name, is_own, cluster);
    note_credential(name, setting_in(report.options, name), report.node);
    if (*value == setting_in(current, name)) continue;
    changes[name] = *std::move(value);
  }
  // The next edit may only catch up with what the cluster has now.
  const std::string_view password = setting_in(current, setting::kPassword);
  if (!password.empty() && !changes.contains(setting::kPassword)) {
    now.note_had(setting::kPassword, setting_digest(setting::kPassword, password));
  }
  members_[report.node] = std::move(now);
  return changes;
}

std::optional<std::string> SettingsLedger::decide(const Start& start,
                                                  const std::string& name) const {
  const SettingRow& row = *find_setting(name);
  const bool is_given = start.report.options.contains(name);
  std::string wanted(setting_in(start.report.options, name));
  const std::string_view value = setting_in(start.current, name);
  const bool is_alone = start.cluster.members.size() == 1;
  const bool follows_options = is_alone && !start.report.is_late && !is_user_setting(name) &&
                               (start.before == nullptr || !shared_.contains(name));
  if (follows_options && is_given) return wanted;
  const uint64_t digest = setting_digest(name, wanted);
  if (start.before == nullptr) {
    if (is_alone && start.report.imposes_users && is_user_setting(name)) return wanted;
    // Users would be more ways in, if the cluster has a password.
    const bool adds_logins = is_user_setting(name) && !is_alone &&
                             !setting_in(start.current, setting::kPassword).empty();
    if (adds_logins || was_ever_set(start.current, name)) return std::nullopt;
  } else if (is_given) {
    if (start.before->option(name) == digest) return std::nullopt;
    const bool is_overtaken = start.before->has_had(name, digest);
    if (is_overtaken && row.stricter(value, wanted, start.current) != wanted) return std::nullopt;
    if (const auto before = start.before->option(name); before && is_user_setting(name)) {
      wanted = edited_user(value, wanted, *before ^ digest);
    }
  } else {
    const bool is_its_value = start.before->option(name) == setting_digest(name, value);
    const bool is_stricter = row.stricter("", value, start.current).empty();
    const bool may_remove =
        is_its_value ? is_stricter || by_option_.contains(name) : is_stricter && !follows_options;
    if (!may_remove) return std::nullopt;
  }
  std::string result =
      do_voters_agree(start, name) ? wanted : row.stricter(wanted, value, start.current);
  return result == value ? std::nullopt : std::optional(std::move(result));
}

bool SettingsLedger::do_voters_agree(const Start& start, std::string_view name) const {
  const auto given = start.report.options.find(name);
  std::optional<uint64_t> option;
  if (given != start.report.options.end()) option = setting_digest(name, given->second);
  const auto votes = [&cluster = start.cluster](raft::NodeId id) {
    return std::ranges::count(cluster.voters, id) + std::ranges::count(cluster.outgoing, id) > 0;
  };
  return std::ranges::all_of(start.cluster.members, [&](const raft::Member& member) {
    const uint64_t node = member.id.value();
    if (node == start.report.node || !votes(member.id)) return true;
    const auto other = members_.find(node);
    return other != members_.end() && other->second.option(name) == option;
  });
}

// What a member has written to its file, or loaded from it, is no edit at anybody's next start.
void SettingsLedger::hear_save(const SettingsReport& report) {
  Member& member = members_[report.node];
  if (report.saves <= member.saves) return;
  member.saves = report.saves;
  auto before = std::exchange(member.options, {});
  for (const auto& [name, value] : report.saved) {
    const uint64_t digest = member.options[name] = setting_digest(name, value);
    const auto old = before.find(name);
    if (old != before.end() && old->second == digest) continue;
    by_option_.insert(name);
    member.had.erase(name);
    note_credential(name, value, report.node);
  }
  for (const auto& [name, digest] : before) {
    if (!is_user_setting(name)) {
      member.options[name] = digest;
    } else if (!member.options.contains(name)) {
      by_option_.erase(name);
      member.had.erase(name);
    }
  }
}

bool SettingsLedger::is_edited(const SettingsReport& report, std::string_view name) const {
  const auto member = members_.find(report.node);
  if (!report.options.contains(name)) return false;
  return member == members_.end() ||
         member->second.option(name) != setting_digest(name, setting_in(report.options, name));
}

void SettingsLedger::note_origin(const std::string& name, bool by_option,
                                 const raft::Configuration& cluster) {
  by_option_.erase(name);
  shared_.erase(name);
  if (by_option) by_option_.insert(name);
  if (cluster.members.size() > 1 && !is_user_setting(name)) shared_.insert(name);
}

void SettingsLedger::note_command(const Settings& wanted, const raft::Configuration& cluster) {
  for (const auto& [name, value] : wanted) {
    note_origin(name, /*by_option=*/false, cluster);
    note_credential(name, value, 0);
  }
}

void SettingsLedger::note_credential(std::string_view name, std::string_view value,
                                     uint64_t except) {
  if (value.empty() || !find_setting(name)->is_credential) return;
  const uint64_t digest = setting_digest(name, value);
  for (auto& [node, member] : members_) {
    if (node != except) member.note_had(name, digest);
  }
}

}  // namespace kvorum::command
