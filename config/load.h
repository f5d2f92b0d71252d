// Loads the configuration: defaults, then the file, then the flags. Reports all errors at once,
// each as a sentence with its location. Used by main() before any thread is started.
#pragma once

#include <string>
#include <string_view>
#include <tl/expected.hpp>
#include <vector>

#include "config/config.h"
#include "config/options.h"

namespace kvorum::config {

using Errors = std::vector<std::string>;

// An option that is set in a file.
struct FileEntry {
  const Option* option = nullptr;
  int line = 0;  // line of its name, starting at 1
};

struct FileConfig {
  Config config;                   // has the defaults for options that are not in the file
  std::vector<FileEntry> entries;  // in the order of the file
  Errors warnings;
};

// `file_name` is used in messages: "kvorum.yaml:3: unknown option 'server.prot'; did you mean …".
// Only checks each option on its own. The caller must call validate() after applying the flags.
tl::expected<FileConfig, Errors> load_yaml(std::string_view text, std::string_view file_name);
tl::expected<FileConfig, Errors> load_file(const std::string& path);

// What main() must do next.
struct Startup {
  bool run = false;    // start a node with `config`; otherwise exit with `exit_code`
  bool check = false;  // `output` only holds if a node could start with `config`
  int exit_code = 0;
  std::string output;  // for standard output
  std::string errors;  // for standard error
  Config config;
  std::string file;  // --config or the redis.conf as an absolute path; empty without one
  Errors notes;      // about Redis' options, for the node's log
};
// argv[0] is the program's name. --version prints `version`. --help prints `help`, or else lists
// the flags.
Startup start_up(int argc, const char* const* argv, std::string_view version,
                 std::string_view help = {});

}  // namespace kvorum::config
