// Reads any bytes with the reader that they are recognised for, once at a stretch and once in small
// pieces. Both must find the same.
#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.h"
#include "cli/import/file/formats.h"
#include "frontend/dns/zone_file.h"

namespace kvorum::import {
namespace {

using Found = std::vector<std::string>;

bool read_zone_into(Input& input, Found& found) {
  const auto note = [&found](std::string text) -> Status {
    found.push_back(std::move(text));
    return found.size() < 1000 ? ok() : fail("enough");
  };
  const auto record = [&](const dns::ZoneRecord& each) { return note(each.key("") + each.value); };
  const auto include = [&](const std::string& path, dns::ZoneFile&) { return note(path); };
  dns::ZoneFile zone("", true, {record, include});
  for (auto line = input.line(4096); line && *line; line = input.line(4096)) {
    if (!zone.add(**line)) return false;
  }
  return zone.end().has_value();
}

bool read_into(Format format, Input& input, Found& found) {
  const auto note = [&found](std::string text) {
    found.push_back(std::move(text));
    return ok();
  };
  if (format == Format::kZone) return read_zone_into(input, found);
  if (format == Format::kManifest) {
    return read_manifest(input).map([&](const Found& names) { found = names; }).has_value();
  }
  if (format == Format::kConsul) {
    return read_consul_export(input,
                              [&](const ConsulKey& each) { return note(each.key + each.value); })
        .has_value();
  }
  const auto item = [&](rdb::FileItem& each, const rdb::FileReader&) { return note(each.body); };
  const auto command = [&](const client::Request& each) { return note(each.back()); };
  return read_redis_file(input, {item, command}).has_value();
}

Found found_in(Format format, std::string_view bytes, size_t step) {
  Input input([&](std::span<char> room) -> Result<size_t> {
    const size_t size = bytes.copy(room.data(), std::min(step, room.size()));
    bytes.remove_prefix(size);
    return size;
  });
  Found found;
  const bool valid = read_into(format, input, found);
  found.emplace_back(valid ? "valid" : "damaged");
  return found;
}

}  // namespace
}  // namespace kvorum::import

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace import = kvorum::import;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto format = import::recognise(bytes)) {
    CHECK(import::found_in(*format, bytes, size) == import::found_in(*format, bytes, 7));
  }
  return 0;
}
