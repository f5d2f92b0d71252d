#include "server/rdb/rdb_exporter.h"

#include <poll.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/logger.h"
#include "command/keys/export.h"
#include "rdb/crc64.h"
#include "script/catalog.h"
#include "storage/store/frozen_store.h"

namespace kvorum::server {
namespace {

constexpr uint32_t kExportsMax = 16;
constexpr size_t kExportPartBytes = 64 << 10;
// Besides room for the largest values, as far as the node can spare it.
constexpr uint64_t kExportCacheBytes = 32 << 20;
// An export gives up this long before the node would refuse writes.
constexpr uint64_t kExportDiskMarginBytes = 64 << 20;
constexpr int kExportPatienceMs = 60'000;
constexpr int kExportPollMs = 100;

}  // namespace

void export_libraries(command::Keyspace& keys, rdb::FileWriter& file) {
  script::Catalog catalog(keys);
  for (const std::string& name : catalog.library_names()) {
    if (const auto library = catalog.library(name)) file.library(library->source);
    if (!file.spill()) return;
  }
}

RdbExporter::RdbExporter(storage::Store& store, RuntimeSettings& settings)
    : store_(store), settings_(settings) {
  thread_.host(*this);
  thread_.start();
}

RdbExporter::~RdbExporter() {
  stopping_.store(true);
  thread_.stop();
}

bool RdbExporter::post(std::shared_ptr<RdbExport> job) {
  if (jobs_.fetch_add(1) >= kExportsMax) {
    jobs_.fetch_sub(1);
    return false;
  }
  mailbox_.post(std::move(job));
  return true;
}

bool RdbExporter::drain() {
  std::vector<std::shared_ptr<RdbExport>> inbox;
  if (!mailbox_.drain(inbox)) return false;
  for (const auto& job : inbox) {
    if (is_wanted(*job)) run(*job);
    jobs_.fetch_sub(1);
  }
  return true;
}

void RdbExporter::run(const RdbExport& job) {
  const Result<Spool> spool = convert(job);
  const Status sent = spool ? send(job, *spool) : Status(tl::unexpected(spool.error()));
  if (sent) return log_info("sent an RDB file of {} bytes", spool->bytes + rdb::kChecksumBytes);
  log_warning("an RDB file was not sent: {}", sent.error().message);
  job.deliver(spool ? RdbExport::Part::kBroken : RdbExport::Part::kError,
              "ERR " + sent.error().message);
}

Status RdbExporter::may_grow(const RdbExport& job, uint64_t bytes) {
  if (!is_wanted(job)) return fail("the connection was closed");
  const storage::StoreStats stats = store_.stats();
  const uint64_t reserved =
      std::max(settings_.snapshot()->storage.min_free_bytes, stats.disk_bytes_needed);
  if (stats.disk_bytes_free >= reserved + kExportDiskMarginBytes + bytes) return ok();
  return fail("the node's disk has no room for the RDB file: free some space, or ask another node");
}

Status RdbExporter::write(const RdbExport& job, Spool& spool, uint64_t offset,
                          std::string_view bytes) {
  const bool appends = offset == spool.bytes;
  if (appends) {
    if (Status allowed = may_grow(job, bytes.size()); !allowed) return allowed;
    spool.bytes += bytes.size();
  }
  Status written = spool.file.write(offset, bytes);
  // A large backlog of dirty pages would delay the syncs of the write-ahead log.
  if (written && appends) written = spool.file.write_out();
  if (!written) return fail("can't write a temporary file: {}", written.error().message);
  return ok();
}

Result<RdbExporter::Spool> RdbExporter::convert(const RdbExport& job) {
  if (auto taken = store_.checkpoint(); !taken) return tl::unexpected(taken.error());
  const auto source = store_.open_backup();
  if (!source) return fail("{}: try again later, or ask another node", source.error().message);
  const auto config = settings_.snapshot();
  const auto frozen =
      storage::FrozenStore::open(**source, config->node.data_dir + "/store (checkpoint)",
                                 kExportCacheBytes + std::min(4 * config->storage.max_value_bytes,
                                                              cache_bytes_of(*config) / 8));
  if (!frozen) return tl::unexpected(frozen.error());
  command::Keyspace keys((*frozen)->view(), std::max(job.now, (*source)->applied_state().stamp), 0);
  auto created = net::TemporaryFile::create(config->node.data_dir);
  if (!created) {
    return fail("can't create a temporary file in {}: {}", config->node.data_dir,
                created.error().message);
  }
  Spool spool{*std::move(created)};
  const bool for_valkey = config->node.rdb_format == RdbFormat::kValkey;
  rdb::FileWriter file(
      [&](uint64_t offset, std::string_view bytes) { return write(job, spool, offset, bytes); },
      for_valkey ? rdb::Dialect::kValkey : rdb::Dialect::kRedis);
  export_libraries(keys, file);
  if (!job.functions_only) command::export_keys(keys, file);
  if (file.needs_newest_version()) {
    log_warning(
        "the RDB file needs {} or later, because hash fields have times to live (see "
        "node.rdb_format)",
        for_valkey ? "Valkey 9" : "Redis 7.4");
  }
  if (const Status finished = file.finish(); !finished) return tl::unexpected(finished.error());
  return spool;
}

Status RdbExporter::send(const RdbExport& job, const Spool& spool) const {
  uint64_t crc = 0;
  job.deliver(RdbExport::Part::kMore, fmt::format("${}\r\n", spool.bytes + rdb::kChecksumBytes));
  for (uint64_t offset = 0; offset < spool.bytes; offset += kExportPartBytes) {
    std::string part(std::min<uint64_t>(spool.bytes - offset, kExportPartBytes), '\0');
    if (const Status read = spool.file.read(offset, part); !read) {
      return fail("can't read a temporary file: {}", read.error().message);
    }
    crc = rdb::crc64(part, crc);
    if (Status drained = wait_until_drained(job); !drained) return drained;
    job.deliver(RdbExport::Part::kMore, std::move(part));
  }
  if (Status drained = wait_until_drained(job); !drained) return drained;
  std::string checksum;
  rdb::write_checksum(crc, checksum);
  job.deliver(RdbExport::Part::kLast, std::move(checksum));
  return ok();
}

Status RdbExporter::wait_until_drained(const RdbExport& job) const {
  for (int waited_ms = 0; waited_ms < kExportPatienceMs; waited_ms += kExportPollMs) {
    if (!is_wanted(job)) return fail("the connection was closed");
    pollfd event{job.drained.get(), POLLIN, 0};
    eventfd_t count = 0;
    if (::poll(&event, 1, kExportPollMs) > 0 && ::eventfd_read(event.fd, &count) == 0) return ok();
  }
  return fail("the client has stopped reading for {} s", kExportPatienceMs / 1000);
}

}  // namespace kvorum::server
