// AuditLog: connects the applier and the client loops to the thread that writes the audit log, and
// reports that thread's problems. Owned by the node's control thread.
#pragma once

#include <memory>
#include <string>
#include <thread>

#include "node/audit/audit_writer.h"
#include "node/folder/data_folder.h"
#include "server/node_services.h"
#include "state/audit_recorder.h"

namespace kvorum::server {

class AuditLog {
 public:
  // Before the applier and the client loops run. Fills in their part of `node`.
  static Result<std::unique_ptr<AuditLog>> open(const Config::Audit& options,
                                                const DataFolder& folder, NodeServices& node);
  // After they have stopped.
  ~AuditLog();
  AuditLog(const AuditLog&) = delete;
  AuditLog& operator=(const AuditLog&) = delete;

  command::AuditRecorder& recorder() { return recorder_; }
  // Call this regularly.
  void look();

 private:
  AuditLog(const Config::Audit& options, NodeServices& node, std::shared_ptr<AuditWriter> writer,
           command::AuditPosition recorded);
  void note(std::string_view event, std::string detail);

  NodeServices& node_;
  const std::shared_ptr<AuditWriter> writer_;  // shared with the thread
  command::AuditRecorder recorder_;
  std::thread thread_;
  bool was_dropping_ = false;
};

}  // namespace kvorum::server
