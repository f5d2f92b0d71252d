#include "replica/log_reader.h"

#include <memory>
#include <utility>

#include "base/logger.h"
#include "replica/raft_stage.h"

namespace kvorum::replica {

LogReader::LogReader(storage::FileSystem& files, std::string wal_folder, RaftStage& raft,
                     Waker& waker, size_t answer_bytes)
    : tail_(files, std::move(wal_folder)),
      raft_(raft),
      answer_bytes_(answer_bytes),
      mailbox_(kUnboundedMailbox, waker) {}

bool LogReader::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  for (const raft::LogRead& request : inbox_) read(request);
  inbox_.clear();
  return true;
}

void LogReader::read(const raft::LogRead& request) {
  std::vector<raft::EntryPtr> entries;
  size_t bytes = 0;
  const auto add = [&](const storage::wal::EntryRecord& record) {
    auto entry = std::make_shared<raft::Entry>();
    entry->id = record.id;
    entry->kind = record.kind;
    entry->stamp = record.stamp;
    entry->data = std::string(record.data);
    bytes += entry->bytes();
    entries.push_back(std::move(entry));
    return bytes < answer_bytes_;
  };
  Result<bool> found = tail_.read({{}, request.after}, request.last, add);
  // The log writer may just have removed an older segment.
  if (!found && entries.empty()) found = tail_.read({{}, request.after}, request.last, add);
  const raft::EntryId after{tail_.term_at(request.after), request.after};
  if (after.term == raft::Term()) entries.clear();
  if (entries.empty()) {
    log_warning("node {} can't catch up from the log: {}", request.peer,
                found ? "its next entry is gone. See raft.max_catch_up_bytes and the free disk"
                      : found.error().message);
  }
  raft_.post(RaftStage::EntriesRead{request.peer, after, std::move(entries)});
}

}  // namespace kvorum::replica
