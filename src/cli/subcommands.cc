#include "cli/subcommands.h"

#include <cstdio>
#include <string>

namespace kvorum::cli {

void report(std::string_view message) {
  std::fputs(("kvorum: " + std::string(message) + "\n").c_str(), stderr);
}

int reported_exit_status(const Status& status) {
  if (!status) report(status.error().message);
  return status ? 0 : 1;
}

}  // namespace kvorum::cli
