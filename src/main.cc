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

// A subcommand takes either the options of a node or its own flags. It returns the exit status.
using WithNodeOptions = int (*)(maintenance::NodeCommandLine line);
using WithOwnFlags = int (*)(const cli::Arguments& arguments);

enum class Group { kNode, kFiles, kClient };

struct Subcommand {
  Group group;
  std::string_view name;
  std::string_view operands;  // for --help, with a leading space
  std::string_view summary;
  std::variant<WithNodeOptions, WithOwnFlags> run;
  std::string_view own_flags = {};  // for --help, if it takes the options of a node

  std::string synopsis() const { return fmt::format("{}{}", name, operands); }
};

constexpr std::string_view kRestoreFlags = R"(
  --until <time or event id>   Replay an archive up to and including this point, not to its end
  --before <time or event id>  Replay an archive up to just before this point)";
constexpr std::string_view kForceFlags = R"(
  --yes                        Change the data folder; otherwise only preview
  --detached                   Make a cluster that is related to no other and contacts none)";

constexpr Subcommand kSubcommands[] = {
    {Group::kNode, "run", " [<redis.conf>]", "Run a node (the default)", maintenance::run_node},
    {Group::kClient, "status", "", "Show the members of a cluster and its problems",
     cli::run_status},
    {Group::kClient, "register", " <name> <value>",
     "Keep a service registered, or run a command under a lock", cli::run_register},
    {Group::kClient, "watch", " <pattern>",
     "Print the changes of keys, render a file, or run a program", cli::run_watch},
    {Group::kClient, "agent", "", "Serve Consul's API and DNS to the programs of this machine",
     cli::agent::run_agent},
    {Group::kClient, "check-dns", "", "List the keys that DNS skips, with the reasons",
     maintenance::run_check_dns},
    {Group::kClient, "import", " <source>", import::kSummary, import::run_import},
    {Group::kClient, "log", " <key>", "List the changes of a key or prefix", cli::run_log},
    {Group::kClient, "rollback", " <key> <id>", "Restore a key or prefix to an earlier state",
     maintenance::run_rollback},
    {Group::kFiles, "backup", "", "Take verified backups, or archive the log",
     maintenance::run_backup},
    {Group::kNode, "restore", " <backup>",
     "Create a new cluster in --data-dir from a backup or an archive", maintenance::run_restore,
     kRestoreFlags},
    {Group::kFiles, "events", " <archive>", "Print the events of an archive, from any id or time",
     maintenance::run_events},
    {Group::kFiles, "check", " <folder>", "Verify or print a data folder, a backup or an archive",
     maintenance::run_check},
    {Group::kFiles, "salvage", " <folder> <file>",
     "Save the readable keys of a damaged data folder", maintenance::run_salvage},
    {Group::kClient, "takeover", "", "Promote the standby site after the voters were lost",
     maintenance::run_takeover},
    {Group::kNode, "force-new-cluster", "",
     "Continue with the member in --data-dir after a majority is lost",
     maintenance::run_force_new_cluster, kForceFlags},
};

std::string overview() {
  std::string rows;
  for (const Subcommand& each : kSubcommands) {
    rows += fmt::format("  {:<24} {}\n", each.synopsis(), each.summary);
  }
  return fmt::format(
      R"(kvorum: a replicated, durable key-value server that speaks the Redis protocol

Examples:
  kvorum --data-dir data                         Run a single node on port 6379
  kvorum --config /etc/kvorum/kvorum.yaml        Run a node with its options in a file
  kvorum status --nodes db1:6379,db2:6379        See whether a cluster is healthy

Subcommands:
{}
Common flags of a node:
  --config FILE            Read options from this YAML file
  --data-dir TEXT          Folder for the node's data
  --bind LIST              Addresses to listen on; by default only this machine's clients
  --port NUMBER            TCP port for clients
  --join LIST              Peer addresses (host:port) of all members of the cluster
  --http-port NUMBER       Port for the dashboard and the metrics
  --version                Print the version, and exit

'kvorum help <subcommand>' explains one. 'kvorum help run' lists all options of a node.
)",
      rows);
}

std::string help_of(const Subcommand& subcommand) {
  if (subcommand.own_flags.empty()) return {};
  return fmt::format(R"({}.
Usage: kvorum {} [OPTIONS]

Options:{}
  --revision-above <number>    Start new revisions above this number, whatever the clock shows

It also takes --data-dir, --config and the other options of a node: see 'kvorum help run'.
)",
                     subcommand.summary, subcommand.synopsis(), subcommand.own_flags);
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
  if (words.size() > 1 && words[1] == "help") {
    words.erase(words.begin() + 1);
    words.emplace_back("--help");
  }
  const bool is_named = words.size() > 1 && !words[1].starts_with('-') && !names_file(words[1]);
  if (is_named) {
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
  maintenance::NodeCommandLine line{
      {}, subcommand->synopsis(), is_named ? help_of(*subcommand) : overview()};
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
