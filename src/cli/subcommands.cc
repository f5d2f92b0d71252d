#include "cli/subcommands.h"

#include <cstdio>
#include <string>

namespace kvorum::cli {

void report(std::string_view message) {
  std::fputs(("kvorum: " + std::string(message) + "\n").c_str(), stderr);
}

}  // namespace kvorum::cli
