// Memory that is backed by a file without a name. The kernel can write its pages out and drop them,
// and `ulimit -d` does not count it. The file vanishes with its last mapping. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace kvorum {

// Maps `bytes` zeros from a new file in `folder`; release them with munmap. Null if that fails, or
// would leave less than `spare_bytes` or a third of the disk's floor (disk.h) free. Does not
// allocate.
char* map_file_memory(const char* folder, size_t bytes, uint64_t spare_bytes);
// The most that it would map.
uint64_t file_memory_room(const char* folder, uint64_t spare_bytes = 0);

// On some file systems, such a file has a name for a moment. Removes what a crash has left then.
void remove_file_memory_leftovers(const std::string& folder);

}  // namespace kvorum
