// The ACL categories of a command. Most follow from its row: @write from its flags, @string from
// its group.
#pragma once

#include <string_view>
#include <vector>

#include "command/spec.h"

namespace kvorum::command {

// In the order in which Redis lists them.
std::vector<std::string_view> categories_of(const CommandSpec& spec);

// These names begin with @.
bool is_category(std::string_view name);
bool is_in_category(const CommandSpec& spec, std::string_view name);
// These do not.
std::vector<std::string_view> category_names();

}  // namespace kvorum::command
