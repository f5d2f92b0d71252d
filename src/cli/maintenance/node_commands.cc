#include "cli/maintenance/node_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <span>
#include <string_view>
#include <utility>

#include "base/feature_level.h"
#include "base/logger.h"
#include "base/parse_number.h"
#include "cli/maintenance/archive/layout.h"
#include "cli/maintenance/archive/restore_moment.h"
#include "cli/maintenance/build_commit.h"
#include "cli/maintenance/redis_start.h"
#include "cli/maintenance/stream/read_stream.h"
#include "config/load.h"
#include "config/redis_conf.h"
#include "node/logger_setup.h"
#include "node/node.h"
#include "node/process.h"
#include "node/process_signals.h"
#include "node/recovery/force_new_cluster.h"
#include "node/recovery/restore.h"
#include "node/start_check.h"
#include "server/commands/command_rows.h"
#include "server/session/authentication.h"
#include "storage/store/store_folder.h"

namespace kvorum::maintenance {

namespace {

struct NodeCall {
  config::Startup startup;            // from the options of a node
  std::vector<std::string> operands;  // in front of them
  bool yes = false;                   // --yes was given
  server::Kinship kinship = server::Kinship::kSuccessor;
  server::RevisionsUsed revisions_used;
  std::optional<archive::Moment> moment;
};

struct NodeCommand {
  int (*run)(NodeCall call);
  size_t operand_count = 0;
  bool takes_revision = false;  // --revision-above
  bool takes_yes = false;       // and --detached
  bool takes_moment = false;    // --until and --before
};

// A node that is no member any more. It would end the same way at every start.
constexpr int kRemovedStatus = 3;

int run_until_stopped(NodeCall call) {
  server::fill_standard_streams();
  server::Daemon daemon;
  Status set_up = call.startup.config.redis.daemonize ? daemon.fork() : ok();
  if (set_up) set_up = set_up_logger(call.startup.config.log);
  if (!set_up) {
    print_start_messages(fmt::format("kvorum: {}\n", set_up.error().message));
    return 1;
  }
  const server::SignalThread signals(call.startup.config.log);
  server::exit_on_stop_signals();
  for (const std::string& note : call.startup.notes) log_warning("{}", note);
  // It may have to wait for other members that the same script starts next.
  if (!call.startup.config.raft.join.empty()) daemon.detach();
  // A node whose data are to be replaced by the other members' begins anew without them.
  for (bool again = true; again;) {
    auto node = server::Node::open(call.startup.config, call.startup.file);
    Status ended = node ? prepare_like_redis(**node) : tl::unexpected(node.error());
    if (ended) {
      (*node)->on_tick([&daemon] { daemon.detach(); });
      ended = (*node)->run(true);
    }
    if (!ended) {
      log_error("{}", ended.error().message);
      if (!call.startup.config.log.file.empty()) {
        print_start_messages(fmt::format("kvorum: {}\n", ended.error().message));
      }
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
  Config::Log options;
  options.level = LogLevel::kWarning;
  (void)set_up_logger(options);
}

bool is_data_dir_flag(std::string_view argument) {
  std::string name(argument.substr(0, argument.find('=')));
  std::ranges::replace(name, '_', '-');
  return name == "--data-dir" || name == "--node.data-dir";
}

bool could_start(const Config& config, std::span<const char* const> arguments) {
  log_warnings();
  const auto [errors, warnings] =
      server::check_start(config, std::ranges::any_of(arguments, is_data_dir_flag));
  for (const std::string& warning : warnings) fmt::print(stderr, "kvorum: warning: {}\n", warning);
  for (const std::string& error : errors) fmt::print(stderr, "kvorum: {}\n", error);
  return errors.empty();
}

int restore(NodeCall call) {
  log_warnings();
  const std::string folder = storage::without_trailing_slash(call.operands[0]);
  if (archive::is_archive(folder)) {
    return end_with(archive::restore_moment(folder, call.moment.value_or(archive::Moment{}),
                                            call.startup.config, call.revisions_used));
  }
  if (call.moment) {
    return end_with(fail(
        "--until and --before need a readable folder that 'kvorum backup --archive' has written, "
        "and {} is none",
        folder));
  }
  if (names_stream(folder)) {
    return end_with(restore_stream(folder, call.startup.config, call.revisions_used));
  }
  return end_with(
      server::restore_backup(call.operands[0], call.startup.config, call.revisions_used));
}

int force_new_cluster(NodeCall call) {
  log_warnings();
  if (call.yes) {
    command::CommandTable table;
    server::add_all_rows(table);
    return end_with(
        server::force_new_cluster(call.startup.config, table, call.revisions_used, call.kinship));
  }
  const auto report = server::examine_survivor(call.startup.config, call.kinship);
  if (!report) return end_with(tl::unexpected(report.error()));
  fmt::print("{}", report->text());
  if (report->detached) {
    return end_with(
        fail("nothing was changed. To make this folder a cluster of its own, run the same "
             "command with --yes"));
  }
  return end_with(fail(
      "nothing was changed. To make this node the only member of a new cluster, because a majority "
      "of the members is lost for good, run the same command with --yes"));
}

// Removes a flag and its value from the arguments, and returns the value.
std::optional<std::string_view> take_flag(std::vector<const char*>& arguments,
                                          std::string_view name) {
  const auto flag = std::ranges::find_if(arguments, [name](std::string_view argument) {
    return argument.substr(0, argument.find('=')) == name;
  });
  if (flag == arguments.end()) return std::nullopt;
  auto end = flag + 1;
  std::string_view value = std::string_view(*flag).substr(name.size());
  if (!value.empty()) {
    value.remove_prefix(1);
  } else if (end != arguments.end()) {
    value = *end++;
  }
  arguments.erase(flag, end);
  return value;
}

Status take_revisions_used(std::vector<const char*>& arguments, NodeCall& call) {
  constexpr std::string_view kFlag = "--revision-above";
  const std::optional<std::string_view> value = take_flag(arguments, kFlag);
  if (!value) return ok();
  call.revisions_used = parse_number<uint64_t>(*value);
  if (!call.revisions_used || *call.revisions_used > server::kRevisionsUsedMax) {
    return fail("{} needs a revision up to {}, not '{}'", kFlag, server::kRevisionsUsedMax, *value);
  }
  return ok();
}

Status take_moment(std::vector<const char*>& arguments, NodeCall& call) {
  const std::optional<std::string_view> until = take_flag(arguments, "--until");
  const std::optional<std::string_view> before = take_flag(arguments, "--before");
  if (!until && !before) return ok();
  if (until && before) return fail("give either --until or --before");
  const auto moment = archive::parse_moment(until ? *until : *before, SystemClock().wall_ms());
  if (!moment) return tl::unexpected(moment.error());
  call.moment = *moment;
  call.moment->before = before.has_value();
  return ok();
}

// Programs that start redis-server look for `v=` in its version.
std::string version_for(std::string_view program) {
  std::string version = fmt::format("{} (commit {}, feature level {})", KVORUM_VERSION,
                                    build_commit(), kFeatureLevelMax);
  if (!config::is_named_like_redis(program)) return version;
  return fmt::format("{}, in place of Redis server v={} bits=64", version, server::kRedisVersion);
}

// As in Redis, relative paths begin there.
Status enter_dir(const std::string& dir) {
  if (dir.empty() || ::chdir(dir.c_str()) == 0) return ok();
  return fail("can't enter the dir {}: {}", dir, net::errno_text(errno));
}

int carry_out(const NodeCommand& command, NodeCommandLine line) {
  server::hold_signals();
  std::vector<const char*>& arguments = line.arguments;
  NodeCall call;
  Status taken = command.takes_revision ? take_revisions_used(arguments, call) : ok();
  if (taken && command.takes_moment) taken = take_moment(arguments, call);
  if (!taken) return refuse_command_line(taken.error().message);
  auto next = arguments.begin() + 1;                     // behind the program's name
  const bool serves = command.run == run_until_stopped;  // start_up() takes its redis.conf
  while (!serves && next != arguments.end() && (**next != '-' || std::string_view(*next) == "-")) {
    call.operands.emplace_back(*next);
    next = arguments.erase(next);
  }
  const auto is_yes = [](std::string_view argument) { return argument == "--yes"; };
  if (command.takes_yes) call.yes = std::erase_if(arguments, is_yes) > 0;
  const auto is_detached = [](std::string_view argument) { return argument == "--detached"; };
  if (command.takes_yes && std::erase_if(arguments, is_detached) > 0) {
    call.kinship = server::Kinship::kDetached;
  }
  call.startup = config::start_up(static_cast<int>(arguments.size()), arguments.data(),
                                  version_for(arguments.front()), line.help);
  print_start_messages(call.startup.errors);
  if (Status s = serves ? enter_dir(call.startup.config.redis.dir) : ok(); !s)
    return end_with(tl::unexpected(s.error()));
  if (call.startup.check && !could_start(call.startup.config, arguments)) return 1;
  fmt::print("{}", call.startup.output);
  if (!call.startup.run) return call.startup.exit_code;
  if (call.operands.size() != command.operand_count) {
    return refuse_command_line(fmt::format("expected: kvorum {} [<flags>]", line.synopsis));
  }
  return command.run(std::move(call));
}

}  // namespace

int run_node(NodeCommandLine line) {
  return carry_out({.run = run_until_stopped}, std::move(line));
}

int run_restore(NodeCommandLine line) {
  return carry_out(
      {.run = restore, .operand_count = 1, .takes_revision = true, .takes_moment = true},
      std::move(line));
}

int run_force_new_cluster(NodeCommandLine line) {
  return carry_out({.run = force_new_cluster, .takes_revision = true, .takes_yes = true},
                   std::move(line));
}

int refuse_command_line(const std::string& why) {
  fmt::print(stderr, "kvorum: {}\nkvorum: 'kvorum --help' lists the subcommands\n", why);
  return 2;
}

}  // namespace kvorum::maintenance
