// Overflow: file memory (file_memory.h) that stands in for ordinary memory near the limit of the
// process. A member must execute every entry, also one that a larger member has accepted, so it
// can neither refuse nor fail an allocation. Any thread. The allocator calls these functions, so
// they do not allocate, and their state is global. Sizes and addresses are multiples of a page.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace kvorum::overflow {

// Until this is called, nothing overflows. A later call only changes the folder. It allocates.
void enable(const std::string& folder);
// Unless memory is about to run out, the files leave so much free on the disk of that folder.
void keep_free(uint64_t bytes);

// Whether so many more bytes should overflow. Large blocks do so first, which keeps ordinary memory
// for small ones, for stacks and for the allocator itself.
bool is_needed_for(size_t bytes);
// Ordinary memory was taken or, if negative, returned. The kernel only counts it once it is used.
void count_ordinary(int64_t bytes);

// How much more the process can take, from its memory and from the disks. Unlimited unless enabled.
uint64_t room_bytes();

// Maps zeros anywhere, or in place of the mapping at `address`. Null if the disk has no room.
void* map(void* address, size_t bytes);
// Call this before any memory is unmapped or replaced. Returns how much of it was overflow.
size_t forget(const void* address, size_t bytes);

// An allocation has failed all the same. Ends the process, and says how much to add.
void die_if_enabled();

uint64_t bytes();
uint64_t peak_bytes();

}  // namespace kvorum::overflow
