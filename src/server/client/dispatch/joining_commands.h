// The commands that a node serves while it is joining. It has neither the cluster's keys nor its
// users then, so it cannot tell a stranger from an administrator.
#pragma once

#include "command/spec.h"
#include "config/config.h"

namespace kvorum::server {

bool is_served_while_joining(const command::CommandSpec& spec);
// Whether another command waits for the data. Otherwise it is refused at once.
bool waits_while_joining(const command::CommandSpec& spec, Consistency consistency);

}  // namespace kvorum::server
