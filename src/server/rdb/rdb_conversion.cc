#include "server/rdb/rdb_conversion.h"

#include <algorithm>
#include <utility>

#include "command/keys/export.h"
#include "rdb/crc64.h"
#include "script/catalog.h"
#include "storage/store/frozen_store.h"

namespace kvorum::server {
namespace {

constexpr size_t kRdbPartBytes = 64 << 10;
// Besides room for the largest values, as far as the node can spare it.
constexpr uint64_t kConversionCacheBytes = 32 << 20;

}  // namespace

void export_libraries(command::Keyspace& keys, rdb::FileWriter& file) {
  script::Catalog catalog(keys);
  for (const std::string& name : catalog.library_names()) {
    if (const auto library = catalog.library(name)) file.library(library->source);
    if (!file.spill()) return;
  }
}

Result<ConvertedRdb> convert_to_rdb(storage::Store& store, const Config& config,
                                    const RdbConversion& conversion,
                                    const net::TemporaryFile& file) {
  if (auto taken = store.checkpoint(); !taken) return tl::unexpected(taken.error());
  const auto source = store.open_backup();
  if (!source) return fail("{}: try again later, or ask another node", source.error().message);
  const auto frozen = storage::FrozenStore::open(
      **source, fmt::format("{}/store ({})", config.node.data_dir, conversion.name),
      kConversionCacheBytes +
          std::min(4 * config.storage.max_value_bytes, cache_bytes_of(config) / 8));
  if (!frozen) return tl::unexpected(frozen.error());
  const storage::AppliedState& state = (*source)->applied_state();
  command::Keyspace keys((*frozen)->view(), std::max(conversion.now, state.stamp), 0);

  ConvertedRdb converted{.revision = state.revision, .warning = {}};
  const auto write = [&](uint64_t offset, std::string_view bytes) -> Status {
    const bool appends = offset == converted.bytes;
    if (appends) {
      Status allowed = conversion.go_on();
      if (allowed) allowed = conversion.room.check(conversion.path, bytes.size());
      if (!allowed) return allowed;
      converted.bytes += bytes.size();
    }
    Status written = file.write(offset, bytes);
    // A large backlog of dirty pages would delay the syncs of the write-ahead log.
    if (written && appends) written = file.write_out();
    return written ? ok() : fail("can't write a temporary file: {}", written.error().message);
  };
  const bool for_valkey = config.node.rdb_format == RdbFormat::kValkey;
  rdb::FileWriter writer(write, for_valkey ? rdb::Dialect::kValkey : rdb::Dialect::kRedis);
  export_libraries(keys, writer);
  if (!conversion.functions_only) command::export_keys(keys, writer);
  if (const Status finished = writer.finish(); !finished) return tl::unexpected(finished.error());
  if (writer.needs_newest_version()) {
    converted.warning = fmt::format(
        "the RDB file needs {} or later, because hash fields have times to live (see "
        "node.rdb_format)",
        for_valkey ? "Valkey 9" : "Redis 7.4");
  }
  return converted;
}

Result<std::string> read_rdb_parts(const net::TemporaryFile& file, uint64_t bytes,
                                   FunctionRef<Status(std::string part)> take) {
  uint64_t crc = 0;
  for (uint64_t offset = 0; offset < bytes; offset += kRdbPartBytes) {
    std::string part(std::min<uint64_t>(bytes - offset, kRdbPartBytes), '\0');
    if (const Status read = file.read(offset, part); !read) {
      return fail("can't read a temporary file: {}", read.error().message);
    }
    crc = rdb::crc64(part, crc);
    if (const Status taken = take(std::move(part)); !taken) return tl::unexpected(taken.error());
  }
  std::string checksum;
  rdb::write_checksum(crc, checksum);
  return checksum;
}

}  // namespace kvorum::server
