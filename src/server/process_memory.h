// The memory of the process, as the allocator and the kernel see it. Any thread.
#pragma once

#include <cstdint>
#include <string_view>

namespace kvorum::server {

bool has_jemalloc();
uint64_t allocated_bytes();
// `VmRSS`, `VmHWM` and similar fields of /proc/self/status, in bytes; 0 if there is no such field.
uint64_t process_memory(std::string_view name);
// Returns the allocator's unused pages to the system.
void purge_allocator();

}  // namespace kvorum::server
