// `kvorum events`: prints the events of an archive. They are made again by a replay in a temporary
// folder, so they do not depend on the history that the cluster keeps.

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <utility>

#include "base/glob.h"
#include "base/time_text.h"
#include "cli/maintenance/archive/copies.h"
#include "cli/maintenance/archive/replayed_copy.h"
#include "cli/maintenance/subcommands.h"
#include "cli/printing.h"
#include "net/fd.h"
#include "state/database.h"
#include "storage/store/store_folder.h"

namespace kvorum::maintenance::archive {
namespace {

struct EventQuery {
  std::string archive;
  std::optional<Moment> from;  // nothing: from the oldest base backup of the newest strand
  Moment until;
  std::string match = "*";
  bool flushes = false;
  bool json = false;
};

std::string event_as_text(UnixMillis stamp, const command::HistoryEvent& event) {
  const command::QualifiedKey key = command::split_key(event.key);
  return fmt::format("{} {} db{} {} {}{}\n", time_text(stamp), event.id, key.database,
                     event.kind->name, cli::printable(key.key),
                     event.value ? " " + cli::printable(*event.value) : "");
}

std::string event_as_json(UnixMillis stamp, const command::HistoryEvent& event) {
  const command::QualifiedKey key = command::split_key(event.key);
  return fmt::format(R"({{"time": "{}", "id": "{}", "db": {}, "event": "{}", "key": {}{}}})"
                     "\n",
                     time_text(stamp), event.id, key.database, event.kind->name,
                     cli::printable_json(key.key),
                     event.value ? R"(, "value": )" + cli::printable_json(*event.value) : "");
}

class EventPrinter {
 public:
  explicit EventPrinter(const EventQuery& query) : query_(query), match_(query.match) {}

  // Whoever read the output has closed it.
  bool is_unread() const { return unread_; }

  Status print(UnixMillis stamp, const command::EventBatch& events) {
    if (events.overflowed()) {
      cli::report(fmt::format(
          "some events at {} lack their long values, or are of a large cache and left out",
          time_text(stamp)));
    }
    for (const command::HistoryEvent event : events) {
      if (!is_wanted(stamp, event)) continue;
      shown_revision_ = event.id.revision;
      const std::string line = (query_.json ? event_as_json : event_as_text)(stamp, event);
      if (std::fputs(line.c_str(), stdout) < 0) return failed();
    }
    return query_.flushes ? flush() : ok();
  }

  Status flush() { return std::fflush(stdout) == 0 ? ok() : failed(); }

 private:
  bool is_wanted(UnixMillis stamp, const command::HistoryEvent& event) const {
    if (query_.from && (stamp < query_.from->time || event.id < query_.from->id)) return false;
    if (query_.until.kind == Moment::Kind::kEvent && event.id > query_.until.id) return false;
    if (query_.flushes && (event.kind->number != command::events::kFlushed.number ||
                           event.id.revision == shown_revision_)) {
      return false;
    }
    return match_.matches(command::shown_key(event.key));
  }

  Status failed() {
    unread_ = errno == EPIPE;
    return fail("standard output: {}", net::errno_text(errno));
  }

  const EventQuery& query_;
  const Glob match_;
  uint64_t shown_revision_ = 0;
  bool unread_ = false;
};

// Output that ends at a gap must not look complete.
Status require_newest(const std::vector<Strand>& strands, const Strand& printed) {
  for (const Strand& strand : strands) {
    if (strand.number <= printed.number || strand.bases.empty()) continue;
    if (strand.head && printed.head && strand.head->time <= printed.head->time) continue;
    return fail("a gap or a new cluster follows. For the events after it, use --from {}",
                EventId{strand.bases.front().backup.revision + 1, 0});
  }
  return ok();
}

Status print_events(const EventQuery& query) {
  const auto strands = read_restorable_strands(query.archive);
  if (!strands) return tl::unexpected(strands.error());
  Result<Starts> starts = find_starts(*strands, query.from.value_or(query.until));
  const auto first =
      std::ranges::find_if(*strands, [](const Strand& strand) { return !strand.bases.empty(); });
  if (query.from && query.from->kind == Moment::Kind::kTime && first != strands->end() &&
      query.from->last_time() < first->bases.front().backup.taken_ms) {
    cli::report("the archive begins at " + time_text(first->bases.front().backup.taken_ms));
    starts = Starts{&*first, {&first->bases.front()}};
  }
  if (!starts) return tl::unexpected(starts.error());
  if (!query.from && starts->strand != &*first) {
    cli::report(
        fmt::format("these events follow a gap or a new cluster. For earlier ones, use --from {}",
                    time_text(first->bases.front().backup.taken_ms)));
  }
  const Base& base = query.from ? *starts->bases.front() : starts->strand->bases.front();
  Route route(*starts->strand, base, query.until);
  EventPrinter printer(query);
  Status printed =
      with_replayed_copy(base, route, std::bind_front(&EventPrinter::print, &printer), {});
  if (Status flushed = printer.flush(); printed) printed = std::move(flushed);
  if (printer.is_unread()) return ok();
  if (!printed || query.until.kind != Moment::Kind::kEnd) return printed;
  report_early_end(*strands, *starts->strand);
  return require_newest(*strands, *starts->strand);
}

Status read_range(const std::string& from, const std::string& until, EventQuery& query) {
  const UnixMillis now = SystemClock().wall_ms();
  const Result<Moment> last = parse_moment(until, now);
  if (!last) return fail("--until: {}", last.error().message);
  query.until = *last;
  if (from.empty()) return ok();
  const Result<Moment> first = parse_moment(from, now);
  if (!first) return fail("--from: {}", first.error().message);
  if (first->kind == Moment::Kind::kEnd) return fail("--from needs a time or an event id");
  query.from = *first;
  query.from->before = true;
  return ok();
}

}  // namespace
}  // namespace kvorum::maintenance::archive

namespace kvorum::maintenance {

int run_events(const cli::Arguments& arguments) {
  cli::Flags flags("events",
                   "Prints the events of an archive: time, id, database, event, key and value. "
                   "Needs room for a copy of the data in TMPDIR.");
  archive::EventQuery query;
  std::string from;
  std::string until = "now";
  flags.require("archive", &query.archive, "A folder that 'kvorum backup --archive' writes");
  flags.add("--from", &from,
            "The first event id or time; by default the first event after the last gap");
  flags.add("--until", &until, "The last event id or time");
  flags.add("--match", &query.match, "Print only the keys that match this pattern");
  flags.add("--flushes", &query.flushes, "Print only the first event of each FLUSHALL and FLUSHDB");
  flags.add("--json", &query.json, "Print each event as a JSON object");
  if (const std::optional<int> status = flags.parse(arguments)) return *status;
  if (Status read = archive::read_range(from, until, query); !read) {
    return flags.refuse(read.error().message);
  }
  query.archive = storage::without_trailing_slash(query.archive);
  std::signal(SIGPIPE, SIG_IGN);
  return cli::reported_exit_status(archive::print_events(query));
}

}  // namespace kvorum::maintenance
