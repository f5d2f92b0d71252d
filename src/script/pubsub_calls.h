// PUBLISH, SPUBLISH and PUBSUB as scripts call them. Their numbers come from the replicated state
// (command/shared/subscriber_counts.h), so they are the same on every node.
#pragma once

#include <span>

#include "command/spec.h"

namespace kvorum::script {

std::span<const command::CommandSpec> pubsub_calls();

// PUBLISH and SPUBLISH as commands of a logged transaction, with command::kLoggedPrefix in front.
std::span<const command::CommandSpec> logged_message_commands();

}  // namespace kvorum::script
