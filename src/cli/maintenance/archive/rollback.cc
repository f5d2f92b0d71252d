// `kvorum rollback`, with the part that reads the keys of a moment from an archive.

#include <algorithm>
#include <thread>

#include "base/check.h"
#include "base/time_text.h"
#include "cli/maintenance/archive/copies.h"
#include "cli/maintenance/archive/replayed_copy.h"
#include "cli/maintenance/subcommands.h"
#include "cli/maintenance/verify.h"
#include "command/keys/dumped_types.h"
#include "rdb/codec.h"
#include "storage/store/store_folder.h"

namespace kvorum::maintenance::archive {
namespace {

constexpr cli::Millis kArchiverPatience{5000};
constexpr cli::Millis kArchiverPoll{100};

// nullopt if all its fields are due. `record` is no longer valid afterwards.
std::optional<cli::ArchivedKey> archived_key(command::Keyspace& keys,
                                             const storage::Record& record) {
  cli::ArchivedKey key{.deadline = record.header.deadline,
                       .is_string = record.header.type == storage::ValueType::kString,
                       .value = {}};
  if (key.is_string) {
    key.value = record.value;
    return key;
  }
  std::string unused;
  resp::ReplyWriter unbounded(unused, resp::Protocol::kResp2);
  std::optional<std::string> payload = command::dump(keys, record, unbounded);
  CHECK(!unbounded.incomplete(), "a dump without limits was left out");
  if (!payload) return std::nullopt;
  key.value = std::move(*payload);
  if (const std::optional<rdb::Value> value = rdb::decode(key.value)) {
    rdb::for_each_string(*value, [&key](std::string_view element) {
      key.longest_bytes = std::max<uint64_t>(key.longest_bytes, element.size());
    });
  }
  return key;
}

cli::ArchivedKeys keys_with_prefix(storage::View& view, const cli::ArchiveQuery& query) {
  command::Keyspace keys(view, query.now, 0);
  cli::ArchivedKeys found;
  keys.keys().for_each(query.database, query.prefix,
                       [&](std::string_view name, const storage::Record& stored) {
                         std::string copied_name(name);
                         const storage::KeyHeader header = stored.header;
                         // A string that is due may have been renewed since, so its value is
                         // needed.
                         std::optional<cli::ArchivedKey> key =
                             keys.due(header) && header.type != storage::ValueType::kString
                                 ? cli::ArchivedKey{.deadline = header.deadline, .value = {}}
                                 : archived_key(keys, keys.keys().whole(stored));
                         if (!key) return true;
                         key->modified = header.modified;
                         found.emplace(std::move(copied_name), std::move(*key));
                         return true;
                       });
  return found;
}

// An archive keeps the strands of earlier clusters, whose ids may stand for other data.
bool is_meant(const Strand& strand, const cli::ArchiveQuery& query) {
  std::error_code error;
  return strand.cluster == query.cluster || fs::equivalent(strand.folder, query.folder, error);
}

// The moment may be so recent that the archiver has yet to copy it.
Result<std::vector<Strand>> strands_with(const cli::ArchiveQuery& query, const Moment& moment) {
  const std::string folder = storage::without_trailing_slash(query.folder);
  if (!is_archive(folder))
    return fail("{} is not an archive: give a folder that 'kvorum backup --archive' writes",
                folder);
  for (const cli::Deadline deadline = cli::now() + kArchiverPatience;;
       std::this_thread::sleep_for(kArchiverPoll)) {
    Result<std::vector<Strand>> strands = read_restorable_strands(folder);
    if (!strands || strands->empty()) return strands;
    const Strand& last = strands->back();
    if (last.copied || !last.head || !is_meant(last, query) || is_known_to_reach(last, moment))
      return strands;
    if (cli::now() < deadline) continue;
    cli::report(
        fmt::format("the archive ends at {}. If that is too early, check that its archiver runs",
                    time_text(last.head->time)));
    return strands;
  }
}

Result<cli::ArchivedKeys> read_archived_keys(const cli::ArchiveQuery& query) {
  const Result<Moment> moment = parse_moment(query.moment, SystemClock().wall_ms());
  if (!moment) return tl::unexpected(moment.error());
  if (moment->kind == Moment::Kind::kEnd) {
    return fail("'now' would undo what the archive has yet to copy: give the last good id or time");
  }
  const auto strands = strands_with(query, *moment);
  if (!strands) return tl::unexpected(strands.error());
  const Result<Starts> starts = find_starts(*strands, *moment);
  if (!starts) return tl::unexpected(starts.error());
  const Strand& strand = *starts->strand;
  if (!is_meant(strand, query)) {
    return fail(
        "the archive has {} only of cluster {}, but the nodes belong to {}. To use that all the "
        "same, as after a takeover or a restore, give the folder {}",
        moment->text(), strand.cluster, query.cluster, strand.folder.string());
  }
  for (size_t number = 0;; ++number) {
    const Base& base = *starts->bases[number];
    Route route(strand, base, *moment, "");
    cli::ArchivedKeys keys;
    const Status read = with_replayed_copy(
        base, route, {}, [&](storage::View& view) { keys = keys_with_prefix(view, query); });
    if (read) return keys;
    if (number + 1 == starts->bases.size() || verify_backup(base.backup))
      return tl::unexpected(read.error());
    cli::report(read.error().message + ". The base backup before it is tried");
  }
}

}  // namespace
}  // namespace kvorum::maintenance::archive

namespace kvorum::maintenance {

int run_rollback(const cli::Arguments& arguments) {
  return cli::run_rollback(arguments, archive::read_archived_keys);
}

}  // namespace kvorum::maintenance
