#include "storage/store/record_compression.h"

#include <lz4.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/damage.h"

namespace kvorum::storage {
namespace {

constexpr char kCompressedTag = 0x40;
// Shorter records gain little. Longer ones would need buffers outside of the memory budget.
constexpr size_t kCompressedBytesMin = 128;
constexpr size_t kCompressedBytesMax = 1 << 20;

}  // namespace

std::string_view compress_record(std::string_view record, std::string& buffer) {
  if (record.size() < kCompressedBytesMin || record.size() > kCompressedBytesMax) return record;
  buffer.assign(1, kCompressedTag);
  ByteWriter(buffer).varint(record.size());
  const size_t head = buffer.size();
  // LZ4 gives up if the block does not fit.
  buffer.resize(record.size() - record.size() / 8);
  const int block =
      LZ4_compress_default(record.data(), buffer.data() + head, static_cast<int>(record.size()),
                           static_cast<int>(buffer.size() - head));
  return block > 0 ? std::string_view(buffer).substr(0, head + static_cast<size_t>(block)) : record;
}

std::string_view expand_record(std::string_view stored, std::string& buffer) {
  if (!stored.starts_with(kCompressedTag)) return stored;
  ByteReader reader(stored.substr(1));
  const uint64_t bytes = reader.varint();
  if (reader.ok() && bytes <= kCompressedBytesMax && stored.size() <= kCompressedBytesMax) {
    buffer.resize(bytes);
    const std::string_view block = reader.rest();
    const int expanded = LZ4_decompress_safe(
        block.data(), buffer.data(), static_cast<int>(block.size()), static_cast<int>(bytes));
    if (expanded == static_cast<int>(bytes)) return buffer;
  }
  die("the store holds a value that can't be decompressed, so its files are damaged. {}",
      kDamageAdvice);
}

}  // namespace kvorum::storage
