// What client loops contribute to the audit log: the authors of writes, and the records of commands
// that have no log entry.
#pragma once

#include <string>
#include <string_view>

#include "server/node_services.h"
#include "server/session/session.h"
#include "state/audit_record.h"

namespace kvorum::server {

// For WriteBatcher::sign(). Empty without an audit log.
std::string logged_author(const NodeServices& node, const Session& session);
// The same for a write to keys.
inline std::string author_of_keys(const NodeServices& node, const Session& session) {
  return node.audits_keys ? logged_author(node, session) : std::string();
}

// Records the steps of a local command. Any thread may use a copy, also after the client has left.
// It does nothing without an audit log.
class AuditedCommand {
 public:
  AuditedCommand(const NodeServices& node, const Session& session, command::AuditRecord::Type type,
                 command::Args args, std::string_view target);

  // `event` is a literal.
  void note(std::string_view event, std::string_view detail = {}) const;
  // Only the first word of an error is recorded, because the rest may quote an argument.
  void note_error(std::string_view error) const;

 private:
  const NodeServices* node_;
  command::AuditRecord::Type type_;
  command::AuditCause cause_;
  std::string target_;
};

}  // namespace kvorum::server
