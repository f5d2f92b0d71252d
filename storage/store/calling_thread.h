// Tells a callback of the store for which thread it runs. The engine opens on a thread of its own,
// while its caller waits.
#pragma once

#include <thread>

namespace kvorum::storage {

// This thread, or the one that waits for it. So the callback may use what that thread owns.
inline thread_local std::thread::id calling_thread = std::this_thread::get_id();

}  // namespace kvorum::storage
