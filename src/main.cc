// The kvorum binary: a subcommand, with the options of a node behind it. Without a subcommand it
// runs a node. Subcommands that are clients of a cluster have their own flags, in src/cli.

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/parse_number.h"
#include "cli/import/import.h"
#include "cli/maintenance/subcommands.h"
#include "cli/subcommands.h"
#include "config/load.h"
#include "config/secrets.h"
#include "node/logger_setup.h"
#include "node/node.h"
#include "node/process_signals.h"
#include "node/recovery/force_new_cluster.h"
#include "node/recovery/restore.h"
#include "server/commands/command_rows.h"

namespace {

using kvorum::Result;
using kvorum::Status;

struct Call {
  kvorum::config::Startup startup;    // from the options of a node
  std::vector<std::string> operands;  // in front of them
  bool yes = false;                   // --yes was given
  kvorum::server::RevisionsUsed revisions_used;
};

// A node that is no member any more. It would end the same way at every start.
constexpr int kRemovedStatus = 3;

int run(Call call) {
  if (Status set_up = kvorum::set_up_logger(call.startup.config.log); !set_up) {
    fmt::print(stderr, "kvorum: {}\n", set_up.error().message);
    return 1;
  }
  const kvorum::server::SignalThread signals(call.startup.config.log);
  kvorum::server::exit_on_stop_signals();
  // A node whose data are to be replaced by the other members' begins anew without them.
  for (bool again = true; again;) {
    auto node = kvorum::server::Node::open(call.startup.config, call.startup.file);
    const Status ended = node ? (*node)->run(true) : tl::unexpected(node.error());
    if (!ended) {
      kvorum::log_error("{}", ended.error().message);
      return 1;
    }
    if ((*node)->was_removed()) return kRemovedStatus;
    again = (*node)->begins_again();
    call.startup.config = (*node)->current_config();
  }
  return 0;
}

// A tool's last words; its exit code.
int end_with(const Result<std::string>& report) {
  if (report) {
    fmt::print("{}", *report);
    return 0;
  }
  fmt::print(stderr, "kvorum: {}\n", report.error().message);
  return 1;
}

// What a tool finds out of the ordinary goes to standard error, wherever the node's log goes.
void log_warnings() {
  kvorum::Config::Log options;
  options.level = kvorum::LogLevel::kWarning;
  (void)kvorum::set_up_logger(options);
}

int restore(Call call) {
  log_warnings();
  return end_with(
      kvorum::server::restore_backup(call.operands[0], call.startup.config, call.revisions_used));
}

int force_new_cluster(Call call) {
  log_warnings();
  if (call.yes) {
    kvorum::command::CommandTable table;
    kvorum::server::add_all_rows(table);
    return end_with(
        kvorum::server::force_new_cluster(call.startup.config, table, call.revisions_used));
  }
  const auto report = kvorum::server::examine_survivor(call.startup.config);
  if (!report) return end_with(tl::unexpected(report.error()));
  fmt::print("{}", report->text());
  return end_with(kvorum::fail(
      "nothing was changed. To make this node the only member of a new cluster, because a majority "
      "of the members is lost for good, run the same command with --yes"));
}

struct Subcommand {
  std::string_view name;
  std::string_view operands;  // as they are shown to people
  size_t operand_count;
  std::string_view summary;
  int (*run)(Call call);
};
constexpr Subcommand kSubcommands[] = {
    {"run", "", 0, "Run a node, as without a subcommand", run},
    {"restore", " <backup>", 1,
     "Make a new cluster of one node in --data-dir from what RAFT BACKUP wrote", restore},
    {"force-new-cluster", "", 0,
     "After a majority was lost for good: the member in --data-dir goes on alone (--yes: do it)",
     force_new_cluster},
};

std::string usage() {
  std::string text = "\nSubcommands, in front of the flags:\n";
  const auto list = [&text](const auto& each) {
    text +=
        fmt::format("  {:<37} {}\n", fmt::format("{}{}", each.name, each.operands), each.summary);
  };
  std::ranges::for_each(kSubcommands, list);
  text += fmt::format("  {:<37} {}\n", "  --revision-above <number>",
                      "For these two: continue above this revision, whatever the clock shows");
  text += "\nSubcommands for a node's files, each with its own --help:\n";
  std::ranges::for_each(kvorum::maintenance::kSubcommands, list);
  text += "\nSubcommands that connect to a cluster, each with its own --help:\n";
  std::ranges::for_each(kvorum::cli::subcommands(), list);
  list(kvorum::import::kSubcommand);
  return text;
}

int refuse(const std::string& why) {
  fmt::print(stderr, "kvorum: {}\nkvorum: 'kvorum --help' lists subcommands and flags\n", why);
  return 2;
}

// Removes --revision-above and its value from the arguments.
Status take_revisions_used(std::vector<const char*>& arguments, Call& call) {
  constexpr std::string_view kFlag = "--revision-above";
  const auto flag = std::ranges::find_if(arguments, [kFlag](std::string_view argument) {
    return argument.substr(0, argument.find('=')) == kFlag;
  });
  if (flag == arguments.end()) return kvorum::ok();
  auto end = flag + 1;
  std::string_view value = std::string_view(*flag).substr(kFlag.size());
  if (!value.empty()) {
    value.remove_prefix(1);
  } else if (end != arguments.end()) {
    value = *end++;
  }
  call.revisions_used = kvorum::parse_number<uint64_t>(value);
  if (!call.revisions_used || *call.revisions_used > kvorum::server::kRevisionsUsedMax) {
    return kvorum::fail("{} needs a revision up to {}, not '{}'", kFlag,
                        kvorum::server::kRevisionsUsedMax, value);
  }
  arguments.erase(flag, end);
  return kvorum::ok();
}

int carry_out(const Subcommand& subcommand, std::vector<const char*> arguments) {
  kvorum::server::hold_signals();
  Call call;
  if (subcommand.run != run) {
    if (Status s = take_revisions_used(arguments, call); !s) return refuse(s.error().message);
  }
  auto next = arguments.begin() + 1;  // behind the program's name
  while (next != arguments.end() && **next != '-') {
    call.operands.emplace_back(*next);
    next = arguments.erase(next);
  }
  const auto is_yes = [](std::string_view argument) { return argument == "--yes"; };
  if (subcommand.run == force_new_cluster) call.yes = std::erase_if(arguments, is_yes) > 0;
  call.startup = kvorum::config::start_up(static_cast<int>(arguments.size()), arguments.data(),
                                          KVORUM_VERSION, usage());
  fmt::print("{}", call.startup.output);
  fmt::print(stderr, "{}", call.startup.errors);
  if (!call.startup.run) return call.startup.exit_code;
  if (call.operands.size() != subcommand.operand_count) {
    return refuse(
        fmt::format("expected: kvorum {}{} [<flags>]", subcommand.name, subcommand.operands));
  }
  return subcommand.run(std::move(call));
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> given(argv, argv + argc);
  kvorum::config::hide_secrets(argc, argv);
  std::vector<const char*> arguments;
  for (const std::string& argument : given) arguments.push_back(argument.c_str());
  if (argc < 2 || given[1].starts_with('-')) {
    return carry_out(kSubcommands[0], std::move(arguments));
  }
  const std::string_view name = given[1];
  if (const auto status = kvorum::cli::run_subcommand(name, {given.begin() + 2, given.end()})) {
    return *status;
  }
  if (name == kvorum::import::kSubcommand.name) {
    return kvorum::import::run_import({given.begin() + 2, given.end()});
  }
  for (const auto& tool : kvorum::maintenance::kSubcommands) {
    if (tool.name == name) return tool.run({given.begin() + 2, given.end()});
  }
  const auto* subcommand = std::ranges::find(kSubcommands, name, &Subcommand::name);
  if (subcommand == std::end(kSubcommands)) {
    return refuse(fmt::format(
        "there is no subcommand '{}'; a configuration file is given with --config", name));
  }
  arguments.erase(arguments.begin() + 1);
  return carry_out(*subcommand, std::move(arguments));
}
