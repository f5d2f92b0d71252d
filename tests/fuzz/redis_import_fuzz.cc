// Reads any bytes as an RDB file, once at a stretch and once byte by byte. Both must find the same
// items, and a value that can be decoded must not differ from its encoded copy.
#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.h"
#include "cli/import/redis/contents.h"
#include "rdb/codec.h"
#include "rdb/file_reader.h"

namespace {

using namespace kvorum::import::redis;
namespace rdb = kvorum::rdb;

void compare_with_copy(const rdb::FileItem& item) {
  const Contents original{.value = rdb::decode_body(item.body)};
  if (!original.value) return;
  CHECK(difference(original, {.value = rdb::decode_unchecked(rdb::encode(*original.value))}, 0, 0)
            .empty());
  CHECK(!difference(original, {.value = rdb::List()}, 0, 0).empty());
}

std::vector<std::string> items_in(std::string_view input, size_t step) {
  rdb::FileReader file([&](size_t bytes_max) -> kvorum::Result<std::string_view> {
    const std::string_view bytes = input.substr(0, std::min(step, bytes_max));
    input.remove_prefix(bytes.size());
    return bytes;
  });
  std::vector<std::string> items;
  for (auto item = file.next(); item && item->kind != rdb::FileItem::Kind::kEnd;
       item = file.next()) {
    if (step == 1) compare_with_copy(*item);
    items.push_back(key_label(item->db, item->name) + item->body);
  }
  return items;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  CHECK(items_in(input, size) == items_in(input, 1));
  return 0;
}
