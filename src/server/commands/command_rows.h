// The rows of the local commands: a function for each file that defines some, one that adds all
// rows to a table, and helpers to define rows.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "command/table.h"
#include "config/config.h"

namespace kvorum::server {

std::span<const command::CommandSpec> connection_commands();
std::span<const command::CommandSpec> client_commands();
std::span<const command::CommandSpec> tracking_commands();
std::span<const command::CommandSpec> acl_commands();
std::span<const command::CommandSpec> config_commands();
std::span<const command::CommandSpec> command_commands();
std::span<const command::CommandSpec> slow_log_commands();
std::span<const command::CommandSpec> latency_commands();
std::span<const command::CommandSpec> command_log_commands();
std::span<const command::CommandSpec> memory_commands();
std::span<const command::CommandSpec> monitor_commands();
std::span<const command::CommandSpec> migrate_commands();
std::span<const command::CommandSpec> sync_commands();
std::span<const command::CommandSpec> transaction_commands();
std::span<const command::CommandSpec> pubsub_commands();
std::span<const command::CommandSpec> unblock_commands();
std::span<const command::CommandSpec> server_commands();
std::span<const command::CommandSpec> raft_commands();

// What SAVE and its relatives write.
enum class Saves : uint8_t { kCheckpoint, kRedisFiles };
std::span<const command::CommandSpec> save_commands(Saves saves);
// For NodeServices::copy_refused.
class DumpSaver;
void note_refused_save(DumpSaver& saver, const command::CommandSpec& spec);

// All except those that depend on server.mode.
void add_all_rows(command::CommandTable& table, Saves saves = Saves::kCheckpoint);
std::span<const command::CommandSpec> cluster_commands(ServerMode mode);

// The reply to HELP, from the subcommands among `rows`.
void write_help(std::span<const command::CommandSpec> rows, std::string_view container,
                resp::ReplyWriter& reply);

// For NodeServices::history_table.
std::span<const command::CommandSpec> history_commands();

// What several rows have in common.
struct LocalFamily {
  std::string_view group;
  std::string_view categories;
  uint32_t flags = 0;
  command::KeyRange keys = {};
  command::Role role = command::Role::kNone;
  command::LocalRules rules = {};

  constexpr LocalFamily with(uint32_t more_flags) const {
    return {group, categories, flags | more_flags, keys, role, rules};
  }
  constexpr LocalFamily as(command::Role own) const {
    return {group, categories, flags, keys, own, rules};
  }
  constexpr LocalFamily needs(command::Needs what, const command::Waiver* waiver = nullptr) const {
    LocalFamily changed = *this;
    changed.rules.needs = what;
    changed.rules.waiver = waiver;
    return changed;
  }
  constexpr LocalFamily independent() const { return set(&command::LocalRules::independent); }
  constexpr LocalFamily never_queued() const { return set(&command::LocalRules::never_queued); }
  constexpr LocalFamily while_subscribed() const {
    return set(&command::LocalRules::while_subscribed);
  }
  // docs/operations/clusters.md lists these commands.
  constexpr LocalFamily while_joining() const { return set(&command::LocalRules::while_joining); }

 private:
  constexpr LocalFamily set(bool command::LocalRules::*rule) const {
    LocalFamily changed = *this;
    changed.rules.*rule = true;
    return changed;
  }
};

inline constexpr uint32_t kLoadingStale = command::kFlagLoading | command::kFlagStale;

// Families that more than one file uses.
inline constexpr LocalFamily kServerAdmin{"server", "@admin @slow @dangerous",
                                          command::kFlagAdmin | command::kFlagNoScript};
inline constexpr LocalFamily kConnectionPlain{"connection", "@slow @connection",
                                              command::kFlagNoScript | kLoadingStale};
inline constexpr LocalFamily kConnectionSetting = kConnectionPlain.with(command::kFlagSetsSession);
inline constexpr LocalFamily kConnectionAdmin{
    "connection", "@admin @slow @dangerous @connection",
    command::kFlagAdmin | command::kFlagNoScript | kLoadingStale};

// A command that runs on its connection's own thread.
constexpr command::CommandSpec local_row(const LocalFamily& family, std::string_view name,
                                         int arity, std::string_view since,
                                         std::string_view complexity, std::string_view summary,
                                         std::string_view syntax,
                                         void (*run)(ClientContext&, command::Args),
                                         std::string_view tips = {}) {
  return {.name = name,
          .arity = arity,
          .flags = family.flags,
          .keys = family.keys,
          .group = family.group,
          .categories = family.categories,
          .since = since,
          .complexity = complexity,
          .summary = summary,
          .syntax = syntax,
          .tips = tips,
          .handler = command::Local{run},
          .role = family.role,
          .rules = family.rules};
}

// A name with subcommands only.
constexpr command::CommandSpec container_row(const LocalFamily& family, std::string_view name,
                                             std::string_view since, std::string_view summary) {
  return {.name = name,
          .arity = -2,
          .flags = family.flags,
          .group = family.group,
          .categories = family.categories,
          .since = since,
          .complexity = "Depends on subcommand.",
          .summary = summary,
          .handler = command::Container{}};
}

// The subcommand HELP of a container.
constexpr command::CommandSpec help_row(const LocalFamily& family, std::string_view name,
                                        std::string_view since,
                                        void (*run)(ClientContext&, command::Args)) {
  return local_row(family, name, 2, since, "O(1)", "Show helpful text about the subcommands", "",
                   run);
}

}  // namespace kvorum::server
