// Feature levels: what the replicated state of a cluster may depend on. The leader raises the level
// once every member supports it. Until then the cluster does nothing that an older member could not
// read or would execute differently, so an upgrade can be rolled back.
#pragma once

#include <cstdint>

namespace kvorum {

//   0  everything before levels were introduced
//   1  INCRBYFLOAT gives the same result on every processor
//   2  members prove that they know the peer secret instead of sending it (src/peer/README.md)
//   3  a granted read carries the leader's time
//   4  all data types of Redis
//   5  batches contain limits for the work of their writes; scripts and functions; users
//   6  corrected results of writes; each has a constant below
//   7  writes of any size; long strings are stored in chunks
//   8  commands of Redis 8 and Valkey 9; subscriptions and options that all members share
//   9  read replicas and sites; ranges of keys
//  10  messages and waiting clients have one order; writes may follow a pop that could block
inline constexpr uint32_t kReadsCarryTime = 3;
inline constexpr uint32_t kDataTypes = 4;
inline constexpr uint32_t kWorkLimits = 5;
inline constexpr uint32_t kScripts = 5;
inline constexpr uint32_t kUsers = 5;
// Keys from below level 4 stay visible, whatever they begin with (docs/internals/databases.md).
inline constexpr uint32_t kEarlyKeysKept = 6;
inline constexpr uint32_t kShortCursors = 6;  // SCAN's cursors are exact in a double
inline constexpr uint32_t kAnySize = 7;
inline constexpr uint32_t kRedis8 = 8;
inline constexpr uint32_t kOneServer = 8;
inline constexpr uint32_t kSites = 9;
inline constexpr uint32_t kKeyRanges = 9;
inline constexpr uint32_t kOneOrder = 10;
inline constexpr uint32_t kChains = 10;  // see command/batch.h

// The highest level that this version supports.
inline constexpr uint32_t kFeatureLevelMax = 10;

}  // namespace kvorum
