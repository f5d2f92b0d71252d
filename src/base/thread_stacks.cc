#include "base/thread_stacks.h"

#include <pthread.h>
#include <unistd.h>

#include <mutex>
#include <optional>
#include <utility>

namespace kvorum {
namespace {

constexpr size_t kShallowBytes = 1 << 20;
// The deepest recursion that a script is allowed takes about half of this.
constexpr size_t kDeepBytes = 4 << 20;

constinit bool are_stacks_short = false;
constinit std::mutex default_size_mutex;
thread_local std::optional<Stack> stack_of_thread;

// std::thread takes no attributes.
void set_default_size(size_t bytes) {
  pthread_attr_t attributes;
  if (pthread_attr_init(&attributes) != 0) return;
  if (pthread_attr_setstacksize(&attributes, bytes) == 0) pthread_setattr_default_np(&attributes);
  pthread_attr_destroy(&attributes);
}

}  // namespace

void shorten_stacks() {
  are_stacks_short = true;
  set_default_size(kShallowBytes);
}

// Another thread that starts meanwhile gets a deep stack too, which does no harm.
std::thread thread_with(Stack stack, std::function<void()> work) {
  auto run = [stack, work = std::move(work)] {
    stack_of_thread = stack;
    work();
  };
  if (!are_stacks_short || stack == Stack::kShallow) return std::thread(std::move(run));
  const std::lock_guard lock(default_size_mutex);
  set_default_size(kDeepBytes);
  std::thread thread(std::move(run));
  set_default_size(kShallowBytes);
  return thread;
}

Stack own_stack() {
  const bool is_main = gettid() == getpid();
  return stack_of_thread.value_or(are_stacks_short && !is_main ? Stack::kShallow : Stack::kDeep);
}

}  // namespace kvorum
