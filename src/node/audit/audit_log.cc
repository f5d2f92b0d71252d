#include "node/audit/audit_log.h"

#include <pthread.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "base/logger.h"

namespace kvorum::server {

Result<std::unique_ptr<AuditLog>> AuditLog::open(const Config::Audit& options,
                                                 const DataFolder& folder, NodeServices& node) {
  const storage::AppliedState state = node.store.applied_state();
  const command::AuditPosition stored{state.applied.index.value(), state.items_done};
  auto writer = std::make_shared<AuditWriter>(options, folder.path() + "/audit-position",
                                              folder.cluster(), node.state.spare_room);
  const Result<command::AuditPosition> recorded = writer->open(stored);
  if (!recorded) return tl::unexpected(recorded.error());
  node.audits_keys = !options.prefixes.empty();
  node.audit = [writer, &now = node.state,
                first = state.history.last](command::AuditRecord record) {
    record.id =
        std::max(first, EventId{now.history_last_revision.load(), now.history_last_change.load()});
    writer->post(std::move(record));
  };
  std::unique_ptr<AuditLog> log(new AuditLog(options, node, writer, *recorded));
  log->note("started", fmt::format("{}", fmt::join(options.prefixes, " ")));
  log->recorder_.jumped(stored, node.clock.wall_ms(), state.history.last,
                        "they were not recorded before this start");
  return log;
}

AuditLog::AuditLog(const Config::Audit& options, NodeServices& node,
                   std::shared_ptr<AuditWriter> writer, command::AuditPosition recorded)
    : node_(node),
      writer_(std::move(writer)),
      recorder_(options.prefixes, options.queue_bytes, recorded,
                [this](command::AuditRecords records, command::AuditPosition position) {
                  writer_->post(std::move(records), position);
                }) {
  thread_ = std::thread([shared = writer_] {
    pthread_setname_np(pthread_self(), "audit");
    // A write that fails must not end the process.
    sigset_t signals;
    sigemptyset(&signals);
    for (const int number : {SIGPIPE, SIGXFSZ, SIGTTOU}) sigaddset(&signals, number);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    shared->run();
  });
}

AuditLog::~AuditLog() {
  note("stopped", {});
  const bool ended = writer_->close();
  ended ? thread_.join() : thread_.detach();
  if (!ended || !writer_->health().problem.empty()) {
    log_error("the last records could not be written to audit.file");
  }
}

void AuditLog::note(std::string_view event, std::string detail) {
  const command::AuditCause cause{.time = node_.clock.wall_ms(),
                                  .node = node_.identity.node.value()};
  node_.audit({.cause = std::make_shared<command::AuditCause>(cause),
               .type = command::AuditRecord::Type::kLog,
               .event = event,
               .detail = std::move(detail)});
}

void AuditLog::look() {
  const AuditWriter::Health health = writer_->health();
  const bool failing = !health.problem.empty();
  if (node_.state.audit_failing.exchange(failing) != failing) {
    failing ? log_error("{}; records wait in memory, up to audit.queue_bytes", health.problem)
            : log_info("the audit log is written again");
  }
  const bool dropping = node_.state.audit_dropped.exchange(health.dropped) != health.dropped;
  if (!std::exchange(was_dropping_, dropping) && dropping) {
    log_error("the audit log drops records: check its disk, or raise audit.queue_bytes");
  }
}

}  // namespace kvorum::server
