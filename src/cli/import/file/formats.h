// The kinds of files that can be imported: how they are recognised, and their readers. The input is
// untrusted. An error continues a sentence about the file. One thread.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/import/file/input.h"
#include "client/fetch.h"
#include "rdb/file_reader.h"

namespace kvorum::import {

enum class Format : uint8_t { kRedis, kManifest, kConsul, kZone, kEtcd };

inline constexpr size_t kRecognisedBytes = 64 << 10;
// From the first kRecognisedBytes.
Result<Format> recognise(std::string_view start);

struct RedisVisitor {
  // The reader is that of the item.
  std::function<Status(rdb::FileItem& item, const rdb::FileReader& reader)> item;
  std::function<Status(client::Request command)> command;
  // If set, the file may end within a command or a transaction, and this gets the offset at which
  // that began. The complete commands of such a transaction have been visited.
  std::function<void(uint64_t offset)> cut_off = {};
  uint64_t commands_end = UINT64_MAX;  // no command is read from this offset on
};
// An RDB file, an append-only file, or one after the other. Returns whether a checksum has covered
// all items.
Result<bool> read_redis_file(Input& input, const RedisVisitor& visit);

// The names of the files of an append-only folder, in the order in which they are loaded.
Result<std::vector<std::string>> read_manifest(Input& input);

struct ConsulKey {
  std::string key;
  std::string value;
  uint64_t flags = 0;
};
// What `consul kv export` prints.
Status read_consul_export(Input& input, const std::function<Status(ConsulKey)>& visit);

}  // namespace kvorum::import
