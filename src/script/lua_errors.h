// Raises Lua's errors so that their handlers do not run on top of deep C recursion.
#pragma once

#include "script/lua_layout.h"

namespace kvorum::script::layout {

// `message` is a literal without '%', or null if the error is on top of Lua's stack.
[[noreturn]] void unwind_and_raise(Thread* thread, const char* message);

}  // namespace kvorum::script::layout
