// The kvorum binary and the table of its subcommands. Without a subcommand it runs a node.

#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "cli/agent/agent.h"
#include "cli/import/import.h"
#include "cli/maintenance/node_commands.h"
#include "cli/maintenance/subcommands.h"
#include "cli/subcommands.h"
#include "config/redis_conf.h"
#include "config/secrets.h"

namespace kvorum {
namespace {

enum class Group { kNode, kFiles, kClient };

// A subcommand takes either the options of a node or its own flags. It returns the exit status.
using WithNodeOptions = int (*)(maintenance::NodeCommandLine line);
using WithOwnFlags = int (*)(const cli::Arguments& arguments);

struct Subcommand {
  Group group;
  std::string_view name;
  std::string_view operands;  // for --help, with a leading space
  std::string_view summary;
  std::variant<WithNodeOptions, WithOwnFlags> run;

  std::string synopsis() const { return fmt::format("{}{}", name, operands); }
};

constexpr Subcommand kSubcommands[] = {
    {Group::kNode, "run", " [<redis.conf>]",
     "Run a node (the default). Also accepts the flags of redis-server", maintenance::run_node},
    {Group::kNode, "restore", " <backup>",
     "Create a new one-node cluster in --data-dir from a backup or an archive",
     maintenance::run_restore},
    {Group::kNode, "force-new-cluster", "",
     "Turn the member in --data-dir into a one-node cluster after a majority is lost",
     maintenance::run_force_new_cluster},
    {Group::kFiles, "check", " <folder>",
     "Verify or print a data folder, log, store, snapshot, backup or archive",
     maintenance::run_check},
    {Group::kFiles, "salvage", " <folder> <file>",
     "Save the readable keys of a damaged data folder, and list the lost ones",
     maintenance::run_salvage},
    {Group::kFiles, "backup", "",
     "Take verified backups, once or on a schedule, or archive the log (--archive)",
     maintenance::run_backup},
    {Group::kFiles, "events", " <archive>", "Print the events of an archive, from any id or time",
     maintenance::run_events},
    {Group::kClient, "register", " <name> <value>",
     "Keep a service registered while it is healthy, or run a command under a lock",
     cli::run_register},
    {Group::kClient, "agent", "", "Serve Consul's API and DNS to the programs of this machine",
     cli::agent::run_agent},
    {Group::kClient, "watch", " <pattern>",
     "Print the changes of keys, render a file, or run a program", cli::run_watch},
    {Group::kClient, "log", " <key>", "List the changes of a key or prefix", cli::run_log},
    {Group::kClient, "rollback", " <key> <id>", "Restore a key or prefix to an earlier state",
     maintenance::run_rollback},
    {Group::kClient, "check-dns", "", "List the keys that DNS skips, with the reasons",
     maintenance::run_check_dns},
    {Group::kClient, "takeover", "", "Promote the standby site after the voters were lost",
     maintenance::run_takeover},
    {Group::kClient, "import", " <source>", import::kSummary, import::run_import},
};

std::string usage() {
  std::string text;
  const auto add_line = [&text](std::string_view left, std::string_view right) {
    text += fmt::format("  {:<37} {}\n", left, right);
  };
  const auto add_group = [&](Group group, std::string_view heading) {
    text += fmt::format("\n{}:\n", heading);
    for (const Subcommand& each : kSubcommands) {
      if (each.group == group) add_line(each.synopsis(), each.summary);
    }
  };
  add_group(Group::kNode, "Subcommands, in front of the flags");
  add_line("  --revision-above <number>",
           "For restore and force-new-cluster: start new revisions above this number, whatever the "
           "clock shows");
  add_line("  --until <time or event id>",
           "For restore: replay an archive up to and including this point, not to its end");
  add_line("  --before <time or event id>",
           "For restore: replay an archive up to just before this point");
  add_line("  --detached",
           "For force-new-cluster: make a cluster that is related to no other and contacts none");
  add_line("  --yes", "For force-new-cluster: change the data folder; otherwise only preview");
  add_group(Group::kFiles, "Subcommands for a node's files, each with its own --help");
  add_group(Group::kClient, "Subcommands that connect to a cluster, each with its own --help");
  return text;
}

bool names_file(const std::string& word) {
  std::error_code error;
  return std::ranges::count(kSubcommands, word, &Subcommand::name) == 0 &&
         (word.find_first_of("./") != std::string::npos ||
          std::filesystem::is_regular_file(word, error));
}

int run_subcommand(std::vector<std::string> words) {
  std::string name = "run";
  if (words.size() > 1 && config::is_named_like_redis(words[1])) words.erase(words.begin());
  if (words.size() > 1 && !words[1].starts_with('-') && !names_file(words[1])) {
    name = std::move(words[1]);
    words.erase(words.begin() + 1);
  }
  const auto* subcommand = std::ranges::find(kSubcommands, name, &Subcommand::name);
  if (subcommand == std::end(kSubcommands)) {
    return maintenance::refuse_command_line(fmt::format(
        "there is no subcommand '{}'; a configuration file is given with --config", name));
  }
  if (subcommand->group == Group::kClient) {
    std::signal(SIGPIPE, SIG_IGN);
    // If our parent ignored SIGCHLD, the kernel would discard our children's exit statuses.
    std::signal(SIGCHLD, SIG_DFL);
  }
  if (const auto* run = std::get_if<WithOwnFlags>(&subcommand->run)) {
    return (*run)({words.begin() + 1, words.end()});
  }
  maintenance::NodeCommandLine line{{}, subcommand->synopsis(), usage()};
  for (const std::string& word : words) line.arguments.push_back(word.c_str());
  return std::get<WithNodeOptions>(subcommand->run)(std::move(line));
}

}  // namespace
}  // namespace kvorum

int main(int argc, char** argv) {
  std::vector<std::string> words(argv, argv + argc);
  kvorum::config::hide_secrets(argc, argv);
  return kvorum::run_subcommand(std::move(words));
}
