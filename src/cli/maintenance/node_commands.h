// The subcommands that take the options of a node: run, restore and force-new-cluster. They return
// the exit status. Main thread only.
#pragma once

#include <string>
#include <vector>

namespace kvorum::maintenance {

struct NodeCommandLine {
  std::vector<const char*> arguments;  // the program's name first; without the subcommand
  std::string synopsis;                // the subcommand with its operands
  std::string help;                    // for --help; empty for the list of all options
};

int run_node(NodeCommandLine line);
int run_restore(NodeCommandLine line);
int run_force_new_cluster(NodeCommandLine line);

// Prints why the command line is wrong.
int refuse_command_line(const std::string& why);

}  // namespace kvorum::maintenance
