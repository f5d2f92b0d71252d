// The messages on a connection that transfers a snapshot, after its handshake, and the limits for
// both sides. Values only: no sockets, no files.
//
//   sender                                                receiver
//   begin term index stamp configuration id count file*   resume file offset | installed | error
//   chunk file offset crc bytes                           ack file offset      | error
//   end crc                                               installed            | error
#pragma once

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "peer/frame_reader.h"
#include "raft/types.h"
#include "storage/store/store.h"

namespace kvorum::peer {

inline constexpr size_t kChunkBytesMax = size_t{256} << 10;
inline constexpr size_t kChunksUnacknowledgedMax = 8;
inline constexpr size_t kSnapshotFilesMax = 10'000;
inline constexpr FrameLimits kBeginLimits{.bytes_max = size_t{4} << 20,
                                          .words_max = 7 + 2 * kSnapshotFilesMax};
inline constexpr FrameLimits kChunkLimits{.bytes_max = kChunkBytesMax + 256, .words_max = 8};
inline constexpr FrameLimits kSnapshotAnswerLimits{.bytes_max = 4096, .words_max = 8};

using SnapshotFiles = std::vector<storage::BackupSource::File>;

// A position in a snapshot: everything before `offset` in file number `file`, in order.
struct SnapshotPosition {
  size_t file = 0;
  uint64_t offset = 0;
  auto operator<=>(const SnapshotPosition&) const = default;
};
// Moves a position at the end of a file to the start of the next file that is not empty.
SnapshotPosition normalized(const SnapshotFiles& files, SnapshotPosition position);

struct SnapshotOffer {
  raft::SnapshotMeta meta;
  std::string id;  // random for each time the files are opened
  SnapshotFiles files;
};
std::string encode_begin(const SnapshotOffer& offer);
// Fails if the receiver must not accept the snapshot: a name that could lead out of its folder, too
// many files, or impossible sizes.
Result<SnapshotOffer> decode_begin(const std::vector<std::string>& words);
// The total size. decode_begin has checked that it does not overflow.
uint64_t total_bytes(const SnapshotFiles& files);

// The free space that a receiver needs for a snapshot of this size. Its log may grow meanwhile.
inline uint64_t room_for_snapshot(uint64_t bytes) {
  return bytes + std::clamp<uint64_t>(bytes / 4, 8 << 20, 64 << 20);
}

struct SnapshotChunk {
  SnapshotPosition position;
  uint32_t crc = 0;
  std::string_view bytes;
};
void append_chunk(std::string& out, const SnapshotChunk& chunk);
// The result points into `words`.
Result<SnapshotChunk> decode_chunk(const std::vector<std::string>& words);

std::string encode_end(uint32_t crc);
std::optional<uint32_t> decode_end(const std::vector<std::string>& words);

enum class SnapshotAnswer { kResume, kAck };
std::string encode_answer(SnapshotAnswer answer, SnapshotPosition position);
std::optional<SnapshotPosition> decode_answer(SnapshotAnswer answer, const Frame& frame);
std::string encode_installed();
bool is_installed(const Frame& frame);

// Start of an error line: RETRY if sending again may help, ERR if not.
inline constexpr std::string_view kRetry = "RETRY ";
inline constexpr std::string_view kFinal = "ERR ";

// Begins the error of a transfer for which the receiver's disk is too full.
inline constexpr std::string_view kNoRoomForSnapshot = "the disk has no room for the snapshot";
// Begins the error of a transfer whose files cannot be read, or do not pass the verification.
inline constexpr std::string_view kSnapshotDamaged = "the snapshot is damaged";

}  // namespace kvorum::peer
