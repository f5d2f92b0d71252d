// Replies as Lua values, and Lua values as replies, by the rules of Redis. No metamethod runs.
#pragma once

#include <string_view>

#include "resp/reply_writer.h"
#include "script/lua.h"

namespace kvorum::script {

// Writing a reply is charged with at least one step for so many bytes.
inline constexpr uint64_t kReplyBytesPerStep = 4;

// `reply` must be one complete reply of a command.
void push_reply(lua_State* lua, std::string_view reply);

// Pushes {[name] = text}.
void push_tagged(lua_State* lua, const char* name, std::string_view text);

// If the table on top of the stack has a field of this type, pushes it.
bool push_field(lua_State* lua, const char* name, int type);

// Pops a value. The collector must be stopped. `chosen` is the protocol of redis.setresp(). What is
// charged does not depend on `reply`, which differs between nodes. Stops the script if the reply
// would take more than about `bytes_max`.
void write_value(lua_State* lua, resp::Protocol chosen, uint64_t bytes_max,
                 resp::ReplyWriter& reply);

}  // namespace kvorum::script
