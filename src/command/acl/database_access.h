// Which databases a command reaches, and whether a selector allows them.
#pragma once

#include <cstdint>
#include <optional>

#include "command/acl/user.h"
#include "state/database.h"
#include "state/denial.h"

namespace kvorum::command::acl {

struct SelectedDatabase {
  uint32_t number = 0;
  uint64_t count = kDatabasesMax;  // of all databases
};

// nullopt: allowed. An argument that is no database is left to the command, which refuses it.
std::optional<Denial> check_databases(const Selector& selector, const CommandSpec& spec, Args args,
                                      SelectedDatabase selected);

// Whether `now` allows every database that `before` allows.
bool covers_databases(const Selector& now, const Selector& before);

}  // namespace kvorum::command::acl
