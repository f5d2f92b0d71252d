// Memory for small things of which there are millions, and which stay for long. The server keeps
// it apart from the rest (allocator.cc); elsewhere it is that of operator new.
#pragma once

#include <cstddef>

namespace kvorum {

// Free it with operator delete.
void* allocate_lasting(size_t bytes);

}  // namespace kvorum
