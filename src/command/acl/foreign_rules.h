// Rules in the users files of Redis and Valkey that name something that kvorum lacks.
#pragma once

#include <string_view>

#include "command/acl/user.h"

namespace kvorum::command::acl {

// Like changed_by() for a new user. Rules for the commands and categories of other versions and of
// their modules are kept, and match nothing.
Result<User> user_of_file(std::string_view name, const Rules& rules, const CommandTable& known);

}  // namespace kvorum::command::acl
