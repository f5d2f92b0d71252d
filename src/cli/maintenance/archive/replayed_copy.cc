#include "cli/maintenance/archive/replayed_copy.h"

#include <pthread.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>

#include "cli/child.h"

namespace kvorum::maintenance::archive {
namespace {

Status replay_in(const std::string& folder, const Base& base, Route& route, const EventSink& sink,
                 const std::function<void(storage::View& view)>& use) {
  cli::Signals signals;
  storage::StoreOptions options;
  options.folder = folder + "/store";
  if (Status copied = replica::copy_backup_files(base.backup, options.folder); !copied) {
    return copied;
  }
  const auto store = storage::Store::open(options);
  if (!store) return tl::unexpected(store.error());
  Status replayed = replay(route, **store, [&](UnixMillis stamp, const auto& events) -> Status {
    while (const auto signal = signals.next()) {
      if (cli::asks_to_stop(*signal) || *signal == SIGHUP) return fail("stopped by a signal");
    }
    return sink ? sink(stamp, events) : ok();
  });
  if (!replayed || !use) return replayed;
  const std::unique_ptr<storage::Reader> reader = (*store)->new_long_reader();
  use(reader->begin());
  const bool is_whole = reader->consistent();
  reader->end();
  return is_whole ? ok() : fail("the copy in {} could not be read: try again", folder);
}

}  // namespace

Status with_replayed_copy(const Base& base, Route& route, const EventSink& sink,
                          const std::function<void(storage::View& view)>& use) {
  std::error_code error;
  std::string folder = fs::temp_directory_path(error) / "kvorum-replay-XXXXXX";
  if (error || ::mkdtemp(folder.data()) == nullptr) {
    return fail("can't create a temporary folder ({}): set TMPDIR",
                error ? error.message() : net::errno_text(errno));
  }
  sigset_t blocked_before;
  ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked_before);
  Status used = replay_in(folder, base, route, sink, use);
  fs::remove_all(folder, error);
  ::pthread_sigmask(SIG_SETMASK, &blocked_before, nullptr);
  return used;
}

}  // namespace kvorum::maintenance::archive
