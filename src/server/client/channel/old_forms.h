// How notes travel below FeatureLevel::has_loop_channel(): as requests without an id, which older
// versions ignore, and as messages on channels on which no client can publish. They may be lost.
//
//   request  "loops" ("w" | "r") body
//            ("survey" | "surveyed") loop number words
//   message  "__watch__:packet" body
//            "__watch__:bundle" body        below kOneServer, each message by itself
//            "__watch__:flushed" words      member, loop and number
#pragma once

#include <optional>
#include <vector>

#include "base/feature_level.h"
#include "peer/messages.h"
#include "server/client/channel/note.h"

namespace kvorum::server {

std::vector<peer::Message> to_old_form(Note note, raft::NodeId sender, FeatureLevel level);
bool is_old_form(const peer::Message& message);
// Only for such a message.
Note from_old_form(peer::Message message);

}  // namespace kvorum::server
