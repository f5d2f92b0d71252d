// The subcommands of the kvorum binary that are clients of a running cluster.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "cli/flags.h"

namespace kvorum::cli {

struct Subcommand {
  std::string_view name;
  std::string_view operands;  // for --help, with a leading space
  std::string_view summary;
  int (*run)(const Arguments& arguments);  // returns the exit status
};

std::span<const Subcommand> subcommands();
// The exit status, or nothing if there is no such subcommand.
std::optional<int> run_subcommand(std::string_view name, const Arguments& arguments);

// Prints "kvorum: <message>" as one line on standard error.
void report(std::string_view message);

int run_register(const Arguments& arguments);
int run_watch(const Arguments& arguments);
int run_log(const Arguments& arguments);
int run_rollback(const Arguments& arguments);

}  // namespace kvorum::cli
