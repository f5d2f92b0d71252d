#include "server/commands/command_rows.h"

#include <fmt/format.h>

#include <cctype>

#include "command/acl/stored_users.h"
#include "command/etcd/etcd_commands.h"
#include "command/families.h"
#include "command/settings/settings_command.h"
#include "command/shared/cache_commands.h"
#include "command/shared/stored_options.h"
#include "command/shared/subscriber_counts.h"
#include "script/commands.h"

namespace kvorum::server {

void add_all_rows(command::CommandTable& table, Saves saves) {
  command::add_families(table);
  script::add_script_commands(table);
  table.add(command::etcd_commands());
  table.add(connection_commands());
  table.add(client_commands());
  table.add(tracking_commands());
  table.add(acl_commands());
  table.add(command::acl::stored_user_commands());
  table.add(command::stored_option_commands());
  table.add(command::settings_commands());
  table.add(command::cache_commands());
  table.add(command::subscriber_count_commands());
  table.add(config_commands());
  table.add(command_commands());
  table.add(slow_log_commands());
  table.add(latency_commands());
  table.add(command_log_commands());
  table.add(memory_commands());
  table.add(monitor_commands());
  table.add(migrate_commands());
  table.add(sync_commands());
  table.add(transaction_commands());
  table.add(pubsub_commands());
  table.add(unblock_commands());
  table.add(server_commands());
  table.add(save_commands(saves));
  table.add(raft_commands());
}

void write_help(std::span<const command::CommandSpec> rows, std::string_view container,
                resp::ReplyWriter& reply) {
  std::vector<std::string> lines{fmt::format("{} has these subcommands:", container)};
  for (const command::CommandSpec& row : rows) {
    const size_t bar = row.name.find('|');
    if (bar == std::string_view::npos) continue;
    std::string name(row.name.substr(bar + 1));
    for (char& letter : name) letter = static_cast<char>(std::toupper(letter));
    lines.push_back(row.syntax.empty() ? name : fmt::format("{} {}", name, row.syntax));
    lines.push_back(fmt::format("    {}.", row.summary));
  }
  reply.array(lines.size());
  for (const std::string& line : lines) reply.simple(line);
}

}  // namespace kvorum::server
