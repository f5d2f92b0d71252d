// What the allocator is told about the use of memory. Only the server's makes use of that
// (allocator.cc).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace kvorum {

// For small things of which there are millions, and which stay for long. Free it with operator
// delete.
void* allocate_lasting(size_t bytes);
// The free memory between such things, which cannot go back to the system. 0 if it is not known.
uint64_t lasting_hole_bytes();
// Whether a block from allocate_lasting() or operator new shares its pages with many holes.
bool lies_among_holes(const void* block);

// From now on, huge blocks that are freed stay for a second like others, and may be used again.
void let_huge_blocks_last();

// From now on, memory near the limit of the process comes from files in this folder (overflow.h).
void let_memory_overflow_into(const std::string& folder);

}  // namespace kvorum
