// Runs the commands of etcd's API on a CommandRunner, and completes responses as the port does.
#pragma once

#include <string>
#include <string_view>

#include "etcd/commands.h"
#include "tests/command/command_fixture.h"

namespace kvorum::command::testing {

// The command's string, or its error.
Result<std::string> run_etcd(CommandRunner& run, std::string_view command, std::string argument);
// All fields of the body, with the changes that it only names.
std::string whole_body(CommandRunner& run, const etcd::Body& body);

}  // namespace kvorum::command::testing
