// How much memory this process may use.
#pragma once

#include <cstdint>
#include <string>

namespace kvorum {

// The machine's memory, or the lowest limit: that of the container (control group), of the process,
// or of strict overcommit.
uint64_t machine_memory_bytes();

// The lower of `ulimit -d` and `ulimit -v`; UINT64_MAX if there is none. They count what is mapped,
// whether it is used or not. Does not allocate.
uint64_t mapped_bytes_limit();

// What all processes together may map under strict overcommit; UINT64_MAX in the other modes.
// `proc` is where the proc file system is mounted.
uint64_t commit_limit(const std::string& proc);

// The lowest memory limit of the control group that `membership` (/proc/self/cgroup) names and of
// its ancestors; UINT64_MAX if there is none. `root` is where control groups are mounted.
// Understands versions 1 and 2.
uint64_t control_group_limit(const std::string& membership, const std::string& root);

}  // namespace kvorum
