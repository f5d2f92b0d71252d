// Limits that all members share, regardless of their options.
#pragma once

#include <cstddef>

namespace kvorum::raft {

// Maximum size of an entry's data. An entry is sent in one frame, and a longer frame closes the
// connection, so an entry that no follower can receive would block all later ones. Below feature
// level 7, client loops keep entries to the 240 MiB of older versions.
inline constexpr size_t kEntryDataBytesMax = size_t{528} << 20;
// Maximum size of a frame, including its headers. It may contain several small entries.
inline constexpr size_t kFrameBytesMax = size_t{544} << 20;

}  // namespace kvorum::raft
