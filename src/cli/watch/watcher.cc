#include "cli/watch/watcher.h"

#include <csignal>

#include "cli/child.h"
#include "cli/subcommands.h"
#include "client/change.h"

namespace kvorum::cli {

Status Watcher::take(Feed& feed, const client::Event& event) {
  using enum client::Change::Kind;
  // As a failure, this is followed by a pause. Otherwise we could read in a tight loop.
  if (!feed.subscribed()) {
    return fail(
        "the history is too short: reading the keys again. See watch.history.max_bytes; a cache "
        "has no history");
  }
  if (event.kind == client::Event::Kind::kSync) return ok();
  const client::Change::Kind kind = client::change_of_event(event).kind;
  return kind == kExpire || kind == kPersist ? ok() : feed.unsubscribe();
}

void Watcher::take_signal(int number) {
  if (asks_to_stop(number) || number == SIGHUP) finish(0);
}

void Watcher::give_up(const Error& error) {
  report(error.message);
  finish(1);
}

}  // namespace kvorum::cli
