// Lua calls the handler of xpcall on top of the C frames that raised the error, and again for an
// error in the handler, some 200 times. That would multiply the recursion of cjson and cmsgpack.
// Nothing returns to those frames, so we leave them first, and raise the error just inside the
// protected call. Lua's own state is untouched, so results and charges are the same.

#include "script/lua_errors.h"

#include <csetjmp>
#include <utility>

#include "script/meter.h"

namespace kvorum::script {

// A protected call that has a handler.
struct HandledCall {
  layout::ProtectedWork work = nullptr;
  void* context = nullptr;
  layout::Thread* thread = nullptr;
  const void* catcher = nullptr;
  const char* message = nullptr;  // null: the error is on top of Lua's stack
  std::jmp_buf start{};
};

namespace layout {
namespace {

[[noreturn]] void raise_in_place(Thread* thread, const char* message) {
  if (message != nullptr) luaG_runerror(thread, message);
  luaG_errormsg(thread);
}

void run_handled_call(Thread* thread, void*) {
  current_meter().handled_call->catcher = thread->catcher;
  if (setjmp(current_meter().handled_call->start) == 0) {
    const HandledCall& call = *current_meter().handled_call;
    call.work(call.thread, call.context);
  } else {
    const HandledCall& call = *current_meter().handled_call;
    raise_in_place(call.thread, call.message);
  }
}

}  // namespace

void unwind_and_raise(Thread* thread, const char* message) {
  HandledCall* call = current_meter().handled_call;
  // A pcall, a coroutine or the parser may be nearer.
  if (call == nullptr || call->catcher != thread->catcher) raise_in_place(thread, message);
  call->message = message;
  std::longjmp(call->start, 1);
}

// NOLINTBEGIN(readability-identifier-naming)
extern "C" {

int kvorum_lua_luaD_pcall(Thread* thread, ProtectedWork work, void* context, ptrdiff_t top,
                          ptrdiff_t handler) {
  if (handler == 0) return luaD_pcall(thread, work, context, top, handler);
  Meter& meter = current_meter();
  HandledCall call{.work = work, .context = context, .thread = thread};
  HandledCall* const outer = std::exchange(meter.handled_call, &call);
  const int status = luaD_pcall(thread, run_handled_call, nullptr, top, handler);
  meter.handled_call = outer;
  return status;
}

void kvorum_lua_luaG_errormsg(Thread* thread) {
  unwind_and_raise(thread, nullptr);
}

// Only ldebug.c passes more than a literal, and its calls of its own functions are not redirected.
void kvorum_lua_luaG_runerror(Thread* thread, const char* message, ...) {
  unwind_and_raise(thread, message);
}

}  // extern "C"
// NOLINTEND(readability-identifier-naming)

}  // namespace layout
}  // namespace kvorum::script
