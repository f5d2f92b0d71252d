#include "cli/subcommands.h"

#include <csignal>
#include <cstdio>
#include <string>

namespace kvorum::cli {

namespace {

constexpr Subcommand kSubcommands[] = {
    {"register", " <name> <value>",
     "Keep a service registered while it is healthy, or run a command under a lock", run_register},
    {"watch", " <pattern>", "Print the changes of keys, render a file, or run a program",
     run_watch},
    {"log", " <key>", "List the versions of a key", run_log},
    {"rollback", " <key> <id>", "Restore a version of a key", run_rollback},
};

}  // namespace

std::span<const Subcommand> subcommands() {
  return kSubcommands;
}

std::optional<int> run_subcommand(std::string_view name, const Arguments& arguments) {
  for (const Subcommand& subcommand : kSubcommands) {
    if (subcommand.name != name) continue;
    std::signal(SIGPIPE, SIG_IGN);
    // If our parent ignored SIGCHLD, the kernel would discard our children's exit statuses.
    std::signal(SIGCHLD, SIG_DFL);
    return subcommand.run(arguments);
  }
  return std::nullopt;
}

void report(std::string_view message) {
  std::fputs(("kvorum: " + std::string(message) + "\n").c_str(), stderr);
}

}  // namespace kvorum::cli
