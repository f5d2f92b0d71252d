// RenamedCommands: Redis' `rename-command`, for the clients of one node. The log has the usual
// names, because members may be configured differently. One thread.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "command/table.h"
#include "config/config.h"

namespace kvorum::server {

class RenamedCommands {
 public:
  explicit RenamedCommands(const Config::Redis& options);

  bool any() const { return !usual_names_.empty(); }
  // Gives a command its usual name, valid until the next call. False if clients cannot use the name
  // that it has.
  bool translate(command::Args& args);

 private:
  std::map<std::string, std::string> usual_names_;  // empty for a name that was taken away
  std::vector<std::string_view> args_;
};

// Fails for a misspelled command, which would stay available, and for a new name that is taken.
Status check_renamed(const Config::Redis& options, const command::CommandTable& table);

// The ACL rules that keep scripts from calling these commands by their usual names.
std::vector<std::string> rules_against_renamed(const Config::Redis& options,
                                               const command::CommandTable& table);

}  // namespace kvorum::server
