// The part of WiredTiger 3.2's format that our tables use. Little-endian.
//
//   checkpoint = 1 address …                           of the root
//   address    = offset:number size:number checksum:number    in units; offset 0 is the second
//   block      = unused:16 used:u32 count:u32 type:u8 flags:u8 unused:2
//                size:u32 checksum:u32 unused:4 content      CRC-32C, with zeros in its own place
//   content    = (key value?)*                         type 7, a leaf; `count` is of cells
//              | (key child)*                          type 6; the first key means nothing
//              | bytes                                 type 5, one long key or value of `count`
//              bytes
//   cell       = (length << 2 | 1) key | (length << 2 | 3) value
//              | (kind << 4) length:number bytes       the lengths of keys and values are 64 more
//   number     = 10 bits:6 | 110 bits:13 | 1110 bytes:4 big-endian       each continues the last
#include "storage/salvage/table_file.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/damage.h"
#include "storage/store/store_format.h"

namespace kvorum::storage {
namespace {

constexpr uint64_t kBlockBytesMax = uint64_t{1} << 32;
constexpr size_t kBlockUsedAt = 16;
constexpr size_t kBlockCountAt = 20;
constexpr size_t kBlockTypeAt = 24;
constexpr size_t kBlockChecksumAt = 32;
constexpr size_t kBlockContentAt = 40;
constexpr char kOverflowBlock = 5;
constexpr char kInnerBlock = 6;
constexpr char kLeafBlock = 7;
constexpr int kTreeDepthMax = 64;

enum class CellKind : uint8_t {
  kRemovedChild = 0,
  kInnerChild = 1,
  kLeafChild = 2,
  kPlainLeafChild = 3,
  kKey = 5,
  kOverflowKey = 6,
  kValue = 8,
  kOverflowValue = 10,
};

struct Cell {
  CellKind kind;
  std::string_view bytes;
};

std::optional<std::string_view> take_bytes(std::string_view& rest, uint64_t count) {
  if (count > rest.size()) return std::nullopt;
  const std::string_view taken = rest.substr(0, count);
  rest.remove_prefix(count);
  return taken;
}

std::optional<uint64_t> take_number(std::string_view& rest) {
  constexpr uint64_t kTwoBytesFrom = 1 << 6;
  constexpr uint64_t kMoreBytesFrom = kTwoBytesFrom + (1 << 13);
  const auto head = take_bytes(rest, 1);
  const uint64_t first = head ? static_cast<uint8_t>(head->front()) : 0;
  if (first < 0x80 || first > 0xe8) return std::nullopt;
  if (first < 0xc0) return first & 0x3f;
  const bool two_bytes = first < 0xe0;
  const auto tail = take_bytes(rest, two_bytes ? 1 : first & 0x0f);
  if (!tail) return std::nullopt;
  uint64_t number = two_bytes ? first & 0x1f : 0;
  for (const char byte : *tail) number = number << 8 | static_cast<uint8_t>(byte);
  return number + (two_bytes ? kTwoBytesFrom : kMoreBytesFrom);
}

std::optional<TableFile::Block> block_at(std::string_view address, uint64_t unit_bytes) {
  const auto offset = take_number(address);
  const auto size = take_number(address);
  const auto checksum = take_number(address);
  if (!offset || !size || !checksum || *size > kBlockBytesMax / unit_bytes) return std::nullopt;
  return TableFile::Block{(*offset + 1) * unit_bytes, *size * unit_bytes, *checksum};
}

std::optional<Cell> take_cell(std::string_view& rest) {
  using enum CellKind;
  constexpr uint64_t kShortLengths = 64;
  const auto head = take_bytes(rest, 1);
  if (!head) return std::nullopt;
  const auto first = static_cast<uint8_t>(head->front());
  auto kind = static_cast<CellKind>(first >> 4);
  std::optional<uint64_t> length;
  if ((first & 1) != 0) {
    kind = (first & 2) != 0 ? kValue : kKey;
    length = first >> 2;
  } else if ((first & 0x0f) == 0) {
    length = take_number(rest);
    if (length && (kind == kKey || kind == kValue)) *length += kShortLengths;
  }
  const auto bytes = length ? take_bytes(rest, *length) : std::nullopt;
  return bytes ? std::optional(Cell{kind, *bytes}) : std::nullopt;
}

}  // namespace

TableFile::TableFile(const std::string& path, std::string_view checkpoint, uint64_t unit_bytes,
                     bool escaped)
    : path_(path), file_(path, O_RDONLY | O_NONBLOCK), unit_bytes_(unit_bytes), escaped_(escaped) {
  const std::optional<Block> root =
      checkpoint.empty() ? Block{} : block_at(checkpoint.substr(1), unit_bytes_);
  if (!root || root->bytes != 0) add_leaves(root, {}, 0);
  if (leaves_.empty()) leaves_.emplace_back();
  leaves_.front().first.clear();
  for (size_t i = 0; i < leaves_.size(); ++i) {
    if (!leaves_[i].damaged) continue;
    if (i == 0 || !leaves_[i - 1].damaged) holes_.push_back({leaves_[i].first});
    holes_.back().end = i + 1 < leaves_.size() ? std::optional(leaves_[i + 1].first) : std::nullopt;
  }
}

// A damaged inner page counts as one leaf, with the keys of all that are below it.
void TableFile::add_leaves(const std::optional<Block>& block, const std::string& first, int depth) {
  const std::optional<Page> page =
      block && depth < kTreeDepthMax ? read_page(*block) : std::nullopt;
  if (!page || page->is_leaf) return leaves_.push_back({first, page ? *block : Block{}, !page});
  for (const Row& child : page->rows) {
    if (child.value.empty()) continue;
    add_leaves(block_at(child.value, unit_bytes_), &child == page->rows.data() ? first : child.key,
               depth + 1);
  }
}

size_t TableFile::leaf_for(std::string_view key) const {
  const auto after = std::ranges::upper_bound(
      leaves_, key, {}, [](const Leaf& leaf) { return std::string_view(leaf.first); });
  return static_cast<size_t>(after - leaves_.begin()) - 1;
}

std::vector<TableFile::Row> TableFile::rows_of(size_t leaf) const {
  const Block& block = leaves_[leaf].block;
  if (block.bytes == 0) return {};
  std::optional<Page> page = read_page(block);
  if (!page) die("another page of {} has become unreadable. {}", path_, kDamageAdvice);
  return std::move(page->rows);
}

// The checksum in the address also exposes an intact block from another time.
std::optional<std::string> TableFile::read_block(const Block& block) const {
  if (block.bytes == 0) return std::nullopt;
  std::string bytes(block.bytes, '\0');
  for (size_t done = 0; done < bytes.size();) {
    const ssize_t count = ::pread(file_.number(), &bytes[done], bytes.size() - done,
                                  static_cast<off_t>(block.offset + done));
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return std::nullopt;
    done += static_cast<size_t>(count);
  }
  put_u32_le(&bytes[kBlockChecksumAt], 0);
  if (crc32c(bytes) != block.checksum) return std::nullopt;
  const uint32_t used = get_u32_le(&bytes[kBlockUsedAt]);
  if (used < kBlockContentAt || used > bytes.size()) return std::nullopt;
  bytes.resize(used);
  return bytes;
}

std::optional<std::string> TableFile::read_overflow(std::string_view address) const {
  std::optional<std::string> block = read_block(block_at(address, unit_bytes_).value_or(Block{}));
  if (!block || (*block)[kBlockTypeAt] != kOverflowBlock) return std::nullopt;
  return block->substr(kBlockContentAt, get_u32_le(&(*block)[kBlockCountAt]));
}

std::optional<TableFile::Page> TableFile::read_page(const Block& block) const {
  using enum CellKind;
  const std::optional<std::string> bytes = read_block(block);
  const char type = bytes ? (*bytes)[kBlockTypeAt] : '\0';
  if (type != kLeafBlock && type != kInnerBlock) return std::nullopt;
  Page page{type == kLeafBlock, {}};
  std::string_view rest = std::string_view(*bytes).substr(kBlockContentAt);
  for (uint32_t left = get_u32_le(&(*bytes)[kBlockCountAt]); left > 0; --left) {
    const std::optional<Cell> cell = take_cell(rest);
    if (!cell) return std::nullopt;
    const bool overflows = cell->kind == kOverflowKey || cell->kind == kOverflowValue;
    std::optional<std::string> content =
        overflows ? read_overflow(cell->bytes) : std::string(cell->bytes);
    if (!content) return std::nullopt;
    if (cell->kind == kKey || cell->kind == kOverflowKey) {
      page.rows.push_back({std::string(escaped_ ? unescape_key(*content) : *content), {}});
      continue;
    }
    const bool belongs = page.is_leaf ? cell->kind == kValue || cell->kind == kOverflowValue
                                      : cell->kind <= kPlainLeafChild;
    if (!belongs || page.rows.empty()) return std::nullopt;
    if (cell->kind != kRemovedChild) page.rows.back().value = std::move(*content);
  }
  return page;
}

}  // namespace kvorum::storage
