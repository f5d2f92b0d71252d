#include <algorithm>
#include <utility>

#include "base/file_text.h"
#include "cli/import/file/formats.h"
#include "frontend/dns/zone_file.h"
#include "rdb/types.h"

namespace kvorum::import {

namespace {

constexpr std::pair<std::string_view, std::string_view> kArchiveMagics[] = {
    {"PK\x03\x04", "zip"}, {"\x28\xb5\x2f\xfd", "zstd"}, {"\xfd\x37zXZ", "xz"},
    {"BZh", "bzip2"},      {"\x04\x22\x4d\x18", "lz4"},  {"\x1f\x8b", "gzip, twice"}};

bool has_at(std::string_view start, size_t offset, std::string_view magic) {
  return start.substr(std::min(offset, start.size())).starts_with(magic);
}

bool is_manifest(std::string_view text) {
  while (!text.empty()) {
    const std::string_view line = without_blanks(take_line(text));
    if (line.empty() || line.starts_with('#')) continue;
    return line.starts_with("file ") && line.find(" seq ") != std::string_view::npos;
  }
  return false;
}

}  // namespace

Result<Format> recognise(std::string_view start) {
  const std::string_view text = without_blanks(without_byte_order_mark(start));
  const auto digit_at = [](std::string_view bytes, size_t at) {
    return at < bytes.size() && bytes[at] >= '0' && bytes[at] <= '9';
  };
  if (text.empty()) return fail("is empty");
  const bool has_magic =
      start.starts_with(rdb::kFileMagic) || start.starts_with(rdb::kValkeyFileMagic);
  if (has_magic && digit_at(start, rdb::kValkeyFileMagic.size())) return Format::kRedis;
  if ((text.starts_with('*') && digit_at(text, 1)) || text.starts_with("#TS:"))
    return Format::kRedis;
  if (has_at(start, 16, "\xed\xda\x0c\xed")) return Format::kEtcd;
  if (text.starts_with('[')) return Format::kConsul;
  if (is_manifest(text)) return Format::kManifest;
  if (is_utf16(start)) return fail("is UTF-16; save it as UTF-8");
  if (has_at(start, 257, "ustar")) {
    if (start.starts_with("meta.json"))
      return fail("is a snapshot of Consul; use `consul kv export`");
    return fail("is a tar archive; unpack it first");
  }
  for (const auto& [magic, name] : kArchiveMagics) {
    if (start.starts_with(magic)) return fail("is packed with {}; unpack it first", name);
  }
  if (ends_lines_with_cr(start)) return fail("ends its lines with CR; save it with LF or CRLF");
  if (dns::ZoneFile::is_recognised(start)) return Format::kZone;
  return fail(
      "is none of these: an RDB or append-only file of Redis, the output of `consul kv export`, a "
      "zone file, or a file of `etcdctl snapshot save`");
}

}  // namespace kvorum::import
