#include "node/folder/commit_note.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "node/folder/plain_file.h"

namespace kvorum::server {

namespace {

constexpr size_t kCommitNoteIdBytes = 16;
using CommitNoteBytes = std::array<char, kCommitNoteIdBytes + sizeof(uint32_t)>;

CommitNoteBytes commit_note_for(raft::EntryId id) {
  CommitNoteBytes bytes{};
  put_u64_le(bytes.data(), id.term.value());
  put_u64_le(bytes.data() + sizeof(uint64_t), id.index.value());
  put_u32_le(bytes.data() + kCommitNoteIdBytes,
             crc32c(std::string_view(bytes.data(), kCommitNoteIdBytes)));
  return bytes;
}

}  // namespace

void CommitNote::add_to(raft::Recovered& recovered) const {
  const Result<net::Fd> file = open_plain_file(path_, O_RDONLY);
  CommitNoteBytes bytes{};
  if (!file || !file->valid() || pread(file->get(), bytes.data(), bytes.size(), 0) <= 0) return;
  const raft::EntryId id{raft::Term(get_u64_le(bytes.data())),
                         raft::Index(get_u64_le(bytes.data() + sizeof(uint64_t)))};
  const auto is_named = [id](const raft::EntryPtr& entry) { return entry->id == id; };
  if (bytes != commit_note_for(id) || std::ranges::none_of(recovered.entries, is_named)) return;
  recovered.hard_state.commit = std::max(recovered.hard_state.commit, id.index);
}

void CommitNote::write(raft::EntryId committed) {
  if (!file_.valid()) {
    Result<net::Fd> opened = open_plain_file(path_, O_WRONLY | O_CREAT);
    if (!opened) return;
    file_ = std::move(*opened);
  }
  const CommitNoteBytes bytes = commit_note_for(committed);
  (void)!pwrite(file_.get(), bytes.data(), bytes.size(), 0);
}

}  // namespace kvorum::server
