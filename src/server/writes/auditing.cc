#include "server/writes/auditing.h"

#include <memory>
#include <utility>

namespace kvorum::server {
namespace {

// For text that a client chooses freely.
constexpr size_t kAuditedTextBytesMax = 128;

}  // namespace

std::string logged_author(const NodeServices& node, const Session& session) {
  if (!node.audit) return {};
  const std::string_view name = std::string_view(session.info.name).substr(0, kAuditedTextBytesMax);
  return command::Author{session.account->user.name, session.info.address, name}.encode();
}

AuditedCommand::AuditedCommand(const NodeServices& node, const Session& session,
                               command::AuditRecord::Type type, command::Args args,
                               std::string_view target)
    : node_(&node), type_(type) {
  if (!node.audit) return;
  cause_ = {.node = node.identity.node.value(),
            .author = logged_author(node, session),
            .command = node.table.find(args)->name};
  target_ = target.substr(0, kAuditedTextBytesMax);
}

void AuditedCommand::note(std::string_view event, std::string_view detail) const {
  if (!node_->audit) return;
  auto cause = std::make_shared<command::AuditCause>(cause_);
  cause->time = node_->clock.wall_ms();
  node_->audit({std::move(cause), type_, event, {}, target_, std::string(detail)});
}

void AuditedCommand::note_error(std::string_view error) const {
  const std::string_view word = error.substr(0, error.find(' '));
  note(word == "UNCERTAIN" ? "uncertain" : "failed", word);
}

}  // namespace kvorum::server
