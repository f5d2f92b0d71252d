// What a log entry does to the store, for the applier and for tools that work on the folder of a
// stopped node. A store is only a checkpoint: what the node acknowledged later is in the log.
#pragma once

#include <span>

#include "base/result.h"
#include "command/executor.h"
#include "raft/types.h"
#include "storage/store/store.h"

namespace kvorum::replica {

// Executes an entry of any kind whose replies nobody waits for. See command::Executor::execute().
command::Executed execute_entry(command::Executor& executor, const raft::Entry& entry,
                                storage::Transaction& transaction, command::EventBatch* events);

// Fails if this version can't execute one of the entries.
Status check_executable(const command::CommandTable& table,
                        std::span<const raft::EntryPtr> entries);

// Executes and commits `entries`, which follow the store's applied index without a gap and have
// passed check_executable(). The first one may have been executed in part.
void execute_entries(const command::CommandTable& table, std::span<const raft::EntryPtr> entries,
                     storage::Writer& writer);

}  // namespace kvorum::replica
