#include "replica/entry_execution.h"

#include "base/check.h"
#include "command/executable.h"
#include "replica/members/term_history.h"
#include "state/audit_recorder.h"

namespace kvorum::replica {

using command::Executed;

Executed execute_entry(command::Executor& executor, const raft::Entry& entry,
                       storage::Transaction& transaction, command::EventBatch* events) {
  record_term(transaction, entry);
  if (entry.kind == raft::EntryKind::kCommands) {
    return executor.execute(entry, transaction, events, {}, nullptr);
  }
  if (entry.kind == raft::EntryKind::kConfiguration) {
    raft::Configuration configuration;
    CHECK(raft::decode(entry.data, configuration), "configuration entry {} is malformed",
          entry.id.index);
    if (command::AuditRecorder* audit = executor.audit()) {
      const storage::AppliedState& state = transaction.applied_state();
      audit->begin_item(entry, 0, raft::kNoNode, {}, state.history.last);
      audit->members_changed(*state.configuration, configuration);
    }
    command::apply_configuration(transaction, configuration);
  }
  transaction.set_applied(entry.id, entry.stamp, transaction.applied_state().revision);
  return transaction.failed() ? Executed::kFailed : Executed::kDone;
}

Status check_executable(const command::CommandTable& table,
                        std::span<const raft::EntryPtr> entries) {
  for (const raft::EntryPtr& entry : entries) {
    bool known = true;
    if (entry->kind == raft::EntryKind::kCommands) {
      known = command::is_executable(table, entry->data);
    } else if (entry->kind == raft::EntryKind::kConfiguration) {
      raft::Configuration configuration;
      known = raft::encoded_level(entry->data).is_supported() &&
              raft::decode(entry->data, configuration);
    }
    if (!known) {
      return fail("this version can't execute entry {} of the log: use the version that wrote it",
                  entry->id.index);
    }
  }
  return ok();
}

void execute_entries(const command::CommandTable& table, std::span<const raft::EntryPtr> entries,
                     storage::Writer& writer) {
  command::Executor executor(table);
  while (!entries.empty()) {
    storage::Transaction& transaction = writer.begin();
    const Executed executed = execute_entry(executor, *entries.front(), transaction, nullptr);
    if (executed == Executed::kFailed) transaction.rollback();
    if (executed == Executed::kFailed || !transaction.commit()) {
      executor.rolled_back();
      continue;
    }
    executor.committed();
    executor.take_messages();
    if (executed == Executed::kDone) entries = entries.subspan(1);
  }
}

}  // namespace kvorum::replica
