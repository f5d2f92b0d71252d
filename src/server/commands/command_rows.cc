#include "server/commands/command_rows.h"

#include "command/acl/stored_users.h"
#include "command/families.h"
#include "script/commands.h"

namespace kvorum::server {

void add_all_rows(command::CommandTable& table) {
  command::add_families(table);
  script::add_script_commands(table);
  table.add(connection_commands());
  table.add(client_commands());
  table.add(tracking_commands());
  table.add(acl_commands());
  table.add(command::acl::stored_user_commands());
  table.add(config_commands());
  table.add(command_commands());
  table.add(slow_log_commands());
  table.add(latency_commands());
  table.add(monitor_commands());
  table.add(migrate_commands());
  table.add(transaction_commands());
  table.add(pubsub_commands());
  table.add(unblock_commands());
  table.add(server_commands());
  table.add(raft_commands());
}

}  // namespace kvorum::server
