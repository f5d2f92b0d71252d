// All numbers are little-endian. Pages 0 and 1 are meta pages.
//
//   page   := id:u64 type:u16 count:u16 overflow:u32 (meta | branch{count} | leaf{count})
//   meta   := magic:u32 version:u32 page_bytes:u32 flags:u32 bucket freelist:u64 pages:u64
//             transaction:u64 fnv1a:u64
//   branch := offset:u32 key_bytes:u32 child:u64
//   leaf   := flags:u32 offset:u32 key_bytes:u32 value_bytes:u32
//   bucket := root:u64 sequence:u64 [page, if root is 0]
//
// An offset leads from the start of its element to the key. The value follows the key.
#include "cli/import/etcd/bolt.h"

#include <optional>

#include "base/bytes.h"

namespace kvorum::import::etcd {

namespace {

constexpr size_t kPageHeaderBytes = 16;
constexpr size_t kPageBytesMin = 512;
constexpr size_t kElementBytes = 16;
constexpr size_t kBucketBytes = 16;
constexpr size_t kMetaBytes = 56;  // without the checksum
constexpr uint32_t kBoltMagic = 0xed0cdaed;
constexpr uint32_t kBoltVersion = 2;
constexpr uint32_t kBranchPage = 1;
constexpr uint32_t kLeafPage = 2;
constexpr int kTreeDepthMax = 64;

struct Meta {
  size_t page_bytes = 0;
  std::string_view root_bucket;
  uint64_t transaction = 0;
};

uint64_t fnv1a(std::string_view bytes) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : bytes) hash = (hash ^ static_cast<uint8_t>(byte)) * 0x100000001b3;
  return hash;
}

std::optional<Meta> read_meta(std::string_view database, size_t offset) {
  ByteReader page(database);
  page.raw(offset + kPageHeaderBytes);
  const std::string_view bytes = page.raw(kMetaBytes);
  if (page.u64_le() != fnv1a(bytes)) return std::nullopt;
  ByteReader in(bytes);
  if (in.u32_le() != kBoltMagic || in.u32_le() != kBoltVersion) return std::nullopt;
  Meta meta;
  meta.page_bytes = in.u32_le();
  in.u32_le();
  meta.root_bucket = in.raw(kBucketBytes);
  in.raw(2 * sizeof(uint64_t));
  meta.transaction = in.u64_le();
  if (meta.page_bytes < kPageBytesMin) return std::nullopt;
  return meta;
}

class TreeWalk {
 public:
  TreeWalk(std::string_view database, size_t page_bytes, BoltVisitor visit)
      : database_(database), page_bytes_(page_bytes), visit_(std::move(visit)) {}

  Status bucket(std::string_view header) {
    if (header.size() < kBucketBytes) return fail("a bucket is truncated");
    const uint64_t root = get_u64_le(header.data());
    return root == 0 ? page(header.substr(kBucketBytes), 0) : child(root, 0);
  }

 private:
  Status child(uint64_t id, int depth) {
    if (depth > kTreeDepthMax) return fail("the tree is too deep");
    if (id >= database_.size() / page_bytes_) return fail("page {} is outside the file", id);
    const std::string_view rest = database_.substr(id * page_bytes_);
    ByteReader header(rest);
    if (header.u64_le() != id) return fail("page {} has the wrong number", id);
    header.u32_le();
    return page(rest.substr(0, (size_t{header.u32_le()} + 1) * page_bytes_), depth);
  }

  Status page(std::string_view bytes, int depth) {
    ByteReader in(bytes);
    in.u64_le();
    const uint32_t type_and_count = in.u32_le();
    const uint32_t type = type_and_count & 0xffff;
    in.u32_le();
    const size_t elements_bytes = in.raw((type_and_count >> 16) * kElementBytes).size();
    if (!in.ok() || (type != kBranchPage && type != kLeafPage)) return fail("a page is malformed");
    if (!account(elements_bytes)) return fail("pages overlap");
    for (size_t offset = 0; offset < elements_bytes; offset += kElementBytes) {
      const std::string_view element = bytes.substr(kPageHeaderBytes + offset);
      Status status =
          type == kLeafPage ? row(element) : child(get_u64_le(element.data() + 8), depth + 1);
      if (!status) return status;
    }
    return ok();
  }

  Status row(std::string_view element) {
    ByteReader sizes(element.substr(sizeof(uint32_t)));
    ByteReader data(element);
    data.raw(sizes.u32_le());
    const std::string_view key = data.raw(sizes.u32_le());
    const std::string_view value = data.raw(sizes.u32_le());
    if (!data.ok()) return fail("a row is outside its page");
    if (!account(key.size() + value.size())) return fail("rows overlap");
    if (key <= previous_key_) return fail("rows are out of order");
    previous_key_ = key;
    return visit_(key, value);
  }

  // A valid tree uses no byte twice, so it cannot be larger than the file.
  bool account(size_t bytes) {
    visited_bytes_ += bytes;
    return visited_bytes_ <= database_.size();
  }

  std::string_view database_;
  size_t page_bytes_;
  BoltVisitor visit_;
  std::string_view previous_key_;
  size_t visited_bytes_ = 0;
};

}  // namespace

Status read_bucket(std::string_view database, std::string_view name, const BoltVisitor& visit) {
  std::optional<Meta> meta = read_meta(database, 0);
  if (!meta) return fail("it is not a bbolt database");
  const std::optional<Meta> second = read_meta(database, meta->page_bytes);
  if (second && second->transaction > meta->transaction) meta = second;

  std::optional<std::string_view> header;
  TreeWalk buckets(database, meta->page_bytes, [&](std::string_view key, std::string_view value) {
    if (key == name) header = value;
    return ok();
  });
  if (Status status = buckets.bucket(meta->root_bucket); !status) return status;
  if (!header) return fail("the bucket '{}' is missing", name);
  return TreeWalk(database, meta->page_bytes, visit).bucket(*header);
}

}  // namespace kvorum::import::etcd
