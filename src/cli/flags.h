// Flags: the command line of one subcommand. Keeps CLI11, which is slow to compile, in one file.
// Targets must outlive parse(). Their initial values are the defaults.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "cli/deadline.h"

namespace kvorum::cli {

// What follows the subcommand's name.
using Arguments = std::vector<std::string>;

class Flags {
 public:
  // A bool is a flag without a value. A duration needs a unit: 500ms, 10s, 5m, 1h.
  using Target = std::variant<bool*, uint64_t*, Millis*, std::string*, std::vector<std::string>*>;

  Flags(std::string subcommand, std::string description);

  // A name such as "--ttl" adds a flag; a name such as "value" adds an operand. CLI11 2.4
  // refuses an operand that is named like a flag.
  void add(std::string name, Target target, std::string help);
  void require(std::string name, Target target, std::string help);
  // Receives everything after "--".
  void add_command(std::vector<std::string>* target) { command_ = target; }

  // Returns an exit status if the program should end, after printing the help or the mistake.
  std::optional<int> parse(const Arguments& arguments) const;
  // Prints a mistake in the command line, and returns its exit status, 2.
  int refuse(const std::string& mistake) const;

 private:
  struct Row {
    std::string name;
    Target target;
    std::string help;
    bool required;
  };

  std::string subcommand_;
  std::string description_;
  std::vector<Row> rows_;
  std::vector<std::string>* command_ = nullptr;
};

}  // namespace kvorum::cli
