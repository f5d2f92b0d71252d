// `kvorum rollback`, with the part that reads the keys of a moment from an archive.

#include <algorithm>

#include "base/check.h"
#include "cli/maintenance/archive/replayed_copy.h"
#include "cli/maintenance/subcommands.h"
#include "cli/maintenance/verify.h"
#include "command/keys/dumped_types.h"
#include "state/database.h"
#include "storage/store/store_folder.h"

namespace kvorum::maintenance::archive {
namespace {

// `has_ids`: an id of the view means the same change in the cluster.
cli::ArchivedKeys keys_with_prefix(storage::View& view, const cli::ArchiveQuery& query,
                                   bool has_ids) {
  command::Keyspace keys(view, query.now, 0);
  cli::ArchivedKeys found;
  keys.keys().for_each(
      query.database, query.prefix, [&](std::string_view name, const storage::Record& stored) {
        if (keys.due(stored.header)) return true;
        const std::string key(name);
        const storage::Record record = keys.keys().whole(stored);
        const storage::KeyHeader header = record.header;
        const bool is_string = header.type == storage::ValueType::kString;
        std::string unused;
        resp::ReplyWriter unbounded(unused, resp::Protocol::kResp2);
        std::optional<std::string> value =
            is_string ? std::string(record.value) : command::dump(keys, record, unbounded);
        CHECK(!unbounded.incomplete(), "a dump without limits was left out");
        if (!value) return true;
        found[key] = {has_ids ? std::optional(header.modified) : std::nullopt, header.deadline,
                      is_string, std::move(*value)};
        return true;
      });
  return found;
}

// After a takeover or a restore, the archive has strands of the cluster and of its predecessor.
Status require_cluster(const std::vector<Strand>& strands, const Strand& chosen,
                       const cli::ArchiveQuery& query) {
  std::error_code error;
  if (std::ranges::count(strands, query.cluster, &Strand::cluster) > 0 ||
      fs::equivalent(chosen.folder, query.folder, error)) {
    return ok();
  }
  return fail(
      "the archive is of cluster {}, but the nodes belong to {}. To use it all the same, give the "
      "folder {}",
      chosen.cluster, query.cluster, chosen.folder.string());
}

Result<cli::ArchivedKeys> read_archived_keys(const cli::ArchiveQuery& query) {
  const Result<Moment> moment = parse_moment(query.moment, SystemClock().wall_ms());
  if (!moment) return tl::unexpected(moment.error());
  const auto strands = read_strands(storage::without_trailing_slash(query.folder));
  if (!strands) return tl::unexpected(strands.error());
  const Result<Starts> starts = find_starts(*strands, *moment);
  if (!starts) return tl::unexpected(starts.error());
  const Strand& strand = *starts->strand;
  if (Status own = require_cluster(*strands, strand, query); !own)
    return tl::unexpected(own.error());
  const bool has_ids = strand.cluster == query.cluster && strand.number == strands->back().number;
  for (size_t number = 0;; ++number) {
    const Base& base = *starts->bases[number];
    Route route(strand, base, *moment);
    cli::ArchivedKeys keys;
    const Status read = with_replayed_copy(base, route, {}, [&](storage::View& view) {
      keys = keys_with_prefix(view, query, has_ids);
    });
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
