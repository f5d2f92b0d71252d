#include "server/rdb/rdb_exporter.h"

#include <poll.h>
#include <sys/eventfd.h>

#include <utility>
#include <vector>

#include "base/logger.h"
#include "rdb/crc64.h"
#include "server/rdb/rdb_conversion.h"

namespace kvorum::server {
namespace {

constexpr uint32_t kExportsMax = 16;
constexpr int kExportPatienceMs = 60'000;
constexpr int kExportPollMs = 100;

}  // namespace

RdbExporter::RdbExporter(storage::Store& store, RuntimeSettings& settings, const SpareRoom& room)
    : store_(store), settings_(settings), room_(room) {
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

Result<RdbExporter::Spool> RdbExporter::convert(const RdbExport& job) {
  const auto config = settings_.snapshot();
  auto file = net::TemporaryFile::create(config->node.data_dir);
  if (!file) {
    return fail("can't create a temporary file in {}: {}", config->node.data_dir,
                file.error().message);
  }
  const auto go_on = [&] { return is_wanted(job) ? ok() : fail("the connection was closed"); };
  const RdbConversion conversion{.name = "checkpoint",
                                 .functions_only = job.functions_only,
                                 .now = job.now,
                                 .room = room_,
                                 .path = config->node.data_dir,
                                 .go_on = go_on};
  const Result<ConvertedRdb> converted = convert_to_rdb(store_, *config, conversion, *file);
  if (!converted) return tl::unexpected(converted.error());
  if (!converted->warning.empty()) log_warning("{}", converted->warning);
  return Spool{*std::move(file), converted->bytes};
}

Status RdbExporter::send(const RdbExport& job, const Spool& spool) const {
  const auto deliver = [&](RdbExport::Part part, std::string bytes) {
    return wait_until_drained(job).map([&] { job.deliver(part, std::move(bytes)); });
  };
  job.deliver(RdbExport::Part::kMore, fmt::format("${}\r\n", spool.bytes + rdb::kChecksumBytes));
  Result<std::string> checksum = read_rdb_parts(spool.file, spool.bytes, [&](std::string part) {
    return deliver(RdbExport::Part::kMore, std::move(part));
  });
  if (!checksum) return tl::unexpected(checksum.error());
  return deliver(RdbExport::Part::kLast, *std::move(checksum));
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
