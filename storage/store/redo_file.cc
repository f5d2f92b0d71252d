#include "storage/store/redo_file.h"

#include <unistd.h>

#include <array>
#include <fstream>
#include <string_view>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "raft/types.h"
#include "storage/store/store_format.h"
#include "storage/working_set/row_change.h"

namespace kvorum::storage {
namespace {

constexpr std::string_view kRedoMagic = "kvorumRD\1";
constexpr size_t kRedoFrameBytes = 8;
// More than any block has, and little enough to be allocated for a damaged one.
constexpr size_t kRedoBlockBytesMax = 128 << 20;

std::string applied_bytes(const AppliedState& state) {
  std::array<char, kAppliedBytesMax> bytes{};
  return {bytes.data(), encode_applied(state, bytes.data())};
}

uint32_t checksum_with(uint32_t before, const char* frame, std::string_view content) {
  return crc32c(content, crc32c({frame, sizeof(uint32_t)}, before));
}

class RedoBlockWriter {
 public:
  explicit RedoBlockWriter(const std::string& path) : file_(path, std::ios::binary) {}

  bool write(std::string_view content) {
    std::array<char, kRedoFrameBytes> frame{};
    put_u32_le(frame.data(), static_cast<uint32_t>(content.size()));
    checksum_ = checksum_with(checksum_, frame.data(), content);
    put_u32_le(frame.data() + sizeof(uint32_t), checksum_);
    file_ << std::string_view(frame.data(), frame.size()) << content;
    bytes_ += frame.size() + content.size();
    return file_.good();
  }
  bool finish() {
    write({});
    file_.close();
    return file_.good();
  }
  uint64_t bytes() const { return bytes_; }

 private:
  std::ofstream file_;
  uint32_t checksum_ = 0;
  uint64_t bytes_ = 0;
};

class RedoBlockReader {
 public:
  explicit RedoBlockReader(const std::string& path) : file_(path, std::ios::binary) {}

  // Valid until the next call. nullopt: it is missing or damaged.
  std::optional<std::string_view> next() {
    std::array<char, kRedoFrameBytes> frame{};
    if (!file_.read(frame.data(), frame.size())) return std::nullopt;
    const size_t size = get_u32_le(frame.data());
    if (size > kRedoBlockBytesMax) return std::nullopt;
    content_.resize(size);
    if (!file_.read(content_.data(), static_cast<std::streamsize>(size))) return std::nullopt;
    checksum_ = checksum_with(checksum_, frame.data(), content_);
    if (checksum_ != get_u32_le(frame.data() + sizeof(uint32_t))) return std::nullopt;
    bytes_ += frame.size() + size;
    return content_;
  }
  uint64_t bytes() const { return bytes_; }

 private:
  std::ifstream file_;
  std::string content_;
  uint32_t checksum_ = 0;
  uint64_t bytes_ = 0;
};

// The state that the file leads to, if it begins at `state`.
std::optional<AppliedState> state_after(std::string_view head, AppliedState state) {
  ByteReader reader(head);
  if (reader.raw(kRedoMagic.size()) != kRedoMagic || reader.string() != applied_bytes(state)) {
    return std::nullopt;
  }
  raft::Configuration configuration;
  if (!decode_applied(reader.string(), state) || !raft::decode(reader.string(), configuration)) {
    return std::nullopt;
  }
  state.configuration = SharedValue(std::move(configuration));
  return state;
}

}  // namespace

std::optional<RedoSize> write_redo_file(const std::string& path, const ChangeSet& changes,
                                        uint64_t bytes_max) {
  std::string head(kRedoMagic);
  ByteWriter writer(head);
  writer.string(applied_bytes(changes.from()));
  writer.string(applied_bytes(changes.to()));
  writer.string(raft::encode(*changes.to().configuration));
  RedoBlockWriter file(path);
  std::optional<uint64_t> rows;
  if (file.write(head)) {
    rows = changes.encode(bytes_max, [&file](std::string_view some) { return file.write(some); });
  }
  if (rows && file.finish()) return RedoSize{file.bytes(), *rows};
  ::unlink(path.c_str());
  return std::nullopt;
}

std::optional<RedoSize> load_redo_file(const std::string& path, WorkingSet& set,
                                       const FunctionRef<bool(raft::EntryId)>& is_logged) {
  RedoBlockReader file(path);
  const std::optional<AppliedState> after =
      state_after(file.next().value_or(""), set.applied_state());
  if (!after || !is_logged(after->applied)) return std::nullopt;
  uint64_t rows = 0;
  const bool whole = set.redo(*after, [&](const WorkingSet::MakeChange& make) {
    while (const std::optional<std::string_view> block = file.next()) {
      if (block->empty()) return true;
      for (ByteReader reader(*block); !reader.done(); ++rows) {
        const std::optional<RowChange> change = read_change(reader);
        if (!change) return false;
        make(*change);
      }
    }
    return false;
  });
  return whole ? std::optional(RedoSize{file.bytes(), rows}) : std::nullopt;
}

}  // namespace kvorum::storage
