// The size of threads' stacks. A limit for mappings (`ulimit -d`, `ulimit -v`) counts whole stacks,
// and a node has more than 20 threads. So under such a limit, only those that may run scripts or
// parse clients' documents get a deep stack. Any thread.
#pragma once

#include <functional>
#include <thread>

namespace kvorum {

enum class Stack : bool { kShallow, kDeep };

// From now on, threads get a shallow stack unless they ask for a deep one, also those of libraries.
// Call it before the first thread starts. It does not allocate.
void shorten_stacks();

std::thread thread_with(Stack stack, std::function<void()> work);
// What the calling thread has asked for, or else has got.
Stack own_stack();

}  // namespace kvorum
