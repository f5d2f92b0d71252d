#include "cli/import/import.h"

#include <unistd.h>

#include <algorithm>
#include <charconv>

#include "base/parse_number.h"
#include "base/percent_escapes.h"
#include "cli/import/etcd/source.h"
#include "cli/import/etcd/versioned_target.h"
#include "cli/import/file/loader.h"
#include "cli/import/file/source.h"
#include "cli/import/memory.h"
#include "cli/import/redis/source.h"

namespace kvorum::import {
namespace {

constexpr std::string_view kVersionedDatabase = "etcd";
constexpr std::string_view kMapMark = " --map ";

struct ImportOptions {
  cli::ClientOptions target;
  std::string db = "0";
  std::vector<std::string> map;
  SourceOptions source;
  RedisOptions redis;
  FileOptions file;
  // These three are for the source.
  std::string user;
  std::string password_file;
  client::TlsFiles tls;
  bool replace = false;
  bool repair = false;
};

void add_import_flags(cli::Flags& flags, ImportOptions& options) {
  SourceOptions& source = options.source;
  flags.require("source", &source.location,
                "redis[s]://[user:password@]host:port, etcd[s]://host:port, or a file: RDB, AOF, "
                "Consul's export, a zone, an etcd snapshot");
  flags.add("--once", &source.once, "Finish when caught up, instead of at SIGINT or SIGTERM");
  flags.add("--map", &options.map,
            "Redis and its files: copy only these databases, and leave the target's others alone. "
            "0:3 copies database 0 into database 3; may be repeated");
  flags.add("--replace", &options.replace,
            "Delete the data that the target already has; with --map, only in those databases");
  flags.add("--merge", &options.file.merge, "File: keep the target's keys that the file lacks");
  flags.add("--origin", &options.file.origin,
            "Zone file: name of the zone, if the file does not state it");
  flags.add("--ignore-ttls", &options.file.ignore_ttls,
            "Zone file: serve its records with dns.ttl");
  flags.add(
      "--lenient", &options.file.lenient,
      "Zone file: also copy hidden records and those outside the zone; only warn about DNSSEC");
  flags.add("--only-for", &options.file.only_for,
            "Consul's export: write the keys only for the clients of consul, or only of redis");
  flags.add("--no-verify", &options.source.no_verify, "Do not compare source and target");
  flags.add("--patience", &source.timeout, "How long the source or the target may be unavailable");
  flags.add("--scan", &options.redis.scan, "Redis: copy with SCAN and DUMP instead of PSYNC");
  flags.add("--repair", &options.repair, "Redis: overwrite or delete the keys that differ");
  flags.add("--source-lost", &options.redis.source_lost,
            "Redis: finish an interrupted import without its source");
  flags.add("--source-detached", &options.redis.source_detached,
            "Redis: take a replica as it is, without its master; implies --scan and --once");
  flags.add("--spool-dir", &options.redis.spool_dir,
            "Folder that buffers data until it is imported");
  flags.add("--source-user", &options.user, "User to log in as at the source");
  flags.add("--source-password-file", &options.password_file,
            "File with the source's password; or set KVORUM_SOURCE_PASSWORD");
  flags.add("--source-cacert", &options.tls.ca_file, "Authorities to trust for the source (PEM)");
  flags.add("--source-cert", &options.tls.cert_file, "Client certificate for the source (PEM)");
  flags.add("--source-key", &options.tls.key_file, "Private key of --source-cert (PEM)");
  options.target.add_to(flags);
  flags.add("--db", &options.db, "Database number, or etcd for the database of etcd's API");
}

Status choose_databases(ImportOptions& options) {
  if (!options.map.empty()) {
    if (options.db != "0") return fail("choose either --map or --db");
    if (options.source.is_url() && !is_redis_url(options.source.location)) {
      return fail("--map is for Redis and its files; use --db");
    }
    return DatabaseMap::parse(options.map).map([&options](const DatabaseMap& map) {
      options.file.map = map;
      options.target.db = *map.targets().begin();
    });
  }
  if (options.db == kVersionedDatabase) return ok();
  const std::optional<uint64_t> number = parse_number<uint64_t>(options.db);
  if (!number) return fail("--db takes a number, or etcd");
  options.target.db = *number;
  return ok();
}

// For a source that has databases.
Status check_no_db_flag(const ImportOptions& options) {
  if (options.db == kVersionedDatabase) return fail("--db etcd is for etcd; omit --db");
  if (!options.map.empty() || options.target.db == 0) return ok();
  return fail("Redis has several databases; use --map 0:{} instead of --db", options.target.db);
}

// Removes them from the URL, which is printed and stored. A password may contain @, /, ? and #
// unescaped. curl_url would refuse it, or take a part of it for the path, which errors show.
Status take_user_and_password(SourceOptions& source, client::CredentialSources& login) {
  const size_t scheme_end = source.location.find("://");
  const size_t at = source.place().rfind('@');
  if (at == std::string::npos) return ok();
  if (at < scheme_end || source.location.find(':') != scheme_end) {
    if (::access(source.place().c_str(), F_OK) == 0) return ok();
    return fail("the source is neither a file nor a URL; begin it with redis[s]:// or etcd[s]://");
  }
  const size_t start = scheme_end + 3;
  const std::string credentials = source.location.substr(start, at - start);
  source.location.erase(start, at + 1 - start);
  const size_t colon = credentials.find(':');
  if (colon != 0) login.user = percent_decoded(credentials.substr(0, colon));
  if (colon == std::string::npos) return ok();
  login.password = percent_decoded(credentials.substr(colon + 1));
  login.password_file.clear();
  return ok();
}

Status open_source_credentials(ImportOptions& options) {
  auto login = cli::password_sources("--source-password-file", options.password_file,
                                     "KVORUM_SOURCE_PASSWORD");
  login.user = options.user;
  if (Status taken = take_user_and_password(options.source, login); !taken) return taken;
  return options.source.credentials->open(std::move(login));
}

Status open_source_tls(const ImportOptions& options) {
  const std::string& location = options.source.location;
  if (!options.source.is_url() || options.redis.source_lost) return ok();
  client::TlsFiles tls = options.tls;
  tls.enabled = location.starts_with("rediss:") || location.starts_with("etcds:");
  tls.offers_http2 = !is_redis_url(location);
  return options.source.credentials->open_tls(tls);
}

Status check_combination(const ImportOptions& options) {
  const RedisOptions& redis = options.redis;
  if (options.source.is_url() && (options.file.merge || !options.file.origin.empty())) {
    return fail("--merge and --origin need a file");
  }
  if (const auto flag = options.file.zone_flag(); flag && options.source.is_url()) {
    return fail("{} is for a zone file", *flag);
  }
  if (const std::string& readers = options.file.only_for; !readers.empty()) {
    if (options.source.is_url()) return fail("--only-for is for an export of Consul");
    if (readers != "consul" && readers != "redis") return fail("--only-for takes consul or redis");
  }
  if (options.file.merge && options.replace) return fail("choose either --merge or --replace");
  if (!is_redis_url(options.source.location)) {
    if (!redis.scan && !redis.source_lost) return ok();
    return fail("--source-detached, --scan, --repair and --source-lost need a Redis URL");
  }
  if (Status plain = check_no_db_flag(options); !plain) return plain;
  if (redis.source_lost && redis.source_detached) {
    return fail("choose either --source-lost or --source-detached");
  }
  if (redis.source_lost && (options.replace || redis.scan)) {
    return fail("--source-lost cannot be combined with --replace, --scan or --repair");
  }
  return ok();
}

// It may flush any database, and postpones deadlines in all, so it cannot be replaced in just one.
Status check_no_whole_import(Target& target) {
  const auto other = target.unfinished_in(0);
  if (!other) return tl::unexpected(other.error());
  const bool runs_commands =
      is_redis_url(other->source) || Loader::has_run_commands(other->position);
  if (!runs_commands || other->source.find(kMapMark) != std::string::npos) return ok();
  return fail("an import of {} is unfinished; finish it, or empty the target with FLUSHALL",
              other->source);
}

std::string remedies_for(const ImportOptions& options, const Claim& claim, bool has_databases) {
  if (claim.repairs) {
    return "The source has no keys in that database. Repeat the --map of the import, or empty the "
           "database with FLUSHDB";
  }
  std::string remedies = "Choose another --db, or add --replace to delete its keys";
  if (has_databases && claim.map.is_whole()) {
    const std::set<uint64_t>& used = claim.footprint.databases;
    remedies = fmt::format(
        "Use --map {}:<empty database> to leave the other databases alone, or add --replace to "
        "delete all keys and functions",
        used.empty() ? 0 : *used.begin());
  } else if (has_databases) {
    remedies = "Choose another database in --map, or add --replace to delete its keys";
  }
  return options.source.is_url() ? remedies : remedies + ", or --merge to add the file to them";
}

Result<Claim> claim_for(Source& source, const ImportOptions& options) {
  Claim claim{.source = options.source.location, .map = DatabaseMap::only(options.target.db)};
  if (options.replace) claim.existing = ExistingData::kDelete;
  if (options.repair || options.file.merge) claim.existing = ExistingData::kKeep;
  if (source.has_databases()) {
    auto footprint = check_no_db_flag(options).and_then([&] { return source.footprint(); });
    if (!footprint) return tl::unexpected(footprint.error());
    claim.footprint = std::move(*footprint);
    claim.map = options.file.map;
    claim.repairs = options.repair;
    // It must not resume the import of an RDB file with its name, which has checked less.
    if (!options.source.is_url() && !claim.footprint.is_final) claim.source += " (append-only)";
    if (!claim.map.is_whole()) claim.source += std::string(kMapMark) + claim.map.text();
  }
  claim.remedies = remedies_for(options, claim, source.has_databases());
  // With its numbers swapped, a map would empty the wrong database.
  const std::set<uint64_t>& used = claim.footprint.databases;
  const auto is_mapped = [&claim](uint64_t db) { return claim.map.target_of(db).has_value(); };
  if ((options.replace || options.repair) && !used.empty() &&
      std::ranges::none_of(used, is_mapped)) {
    return fail(
        "--map {} would only delete keys, because the source has none in those databases, but in "
        "database {}; write the source's database first",
        claim.map.text(), *used.begin());
  }
  return claim;
}

Status run_step(const ImportOptions& options, FunctionRef<Status()> step) {
  return within_memory(step, [&] { return options.source.location + " cannot be imported"; });
}

Status copy_and_verify(Source& source, Target& target, const ImportOptions& options,
                       Report& report) {
  Progress progress;
  Status status = source.transfer(target, progress, report);
  if (status && !options.source.no_verify) status = source.verify(target, progress, report);
  if (status) status = source.finish(target, progress, report);
  return status;
}

Status import_versioned(Source& source, Target& target, const ImportOptions& options,
                        Report& report) {
  etcd::VersionedTarget& versioned = *options.source.versioned;
  Status status = run_step(options, [&] {
    return versioned.claim(options.source.location, options.replace).and_then([&] {
      return copy_and_verify(source, target, options, report);
    });
  });
  if (!status && versioned.is_claimed()) {
    cli::report(fmt::format(
        "the import is unfinished, and the etcd port refuses its clients; the same command{} "
        "resumes the import, and RAFT IMPORT ABANDON discards it",
        options.replace ? " without --replace" : ""));
  }
  return status;
}

Status import_into(Target& target, const ImportOptions& options, Report& report) {
  const std::string& location = options.source.location;
  if (Status loaded = open_source_tls(options); !loaded) return loaded;
  const auto opened = is_redis_url(location)    ? open_redis_source(options.source, options.redis)
                      : options.source.is_url() ? open_etcd_source(options.source)
                                                : open_file_source(options.source, options.file);
  if (!opened) return tl::unexpected(opened.error());
  Source& source = **opened;
  if (options.source.versioned != nullptr) return import_versioned(source, target, options, report);
  Result<Claim> claim = claim_for(source, options);
  if (!claim) return tl::unexpected(claim.error());
  if (!claim->map.is_whole()) {
    if (Status checked = check_no_whole_import(target); !checked) return checked;
  }
  if (Status claimed = target.claim(std::move(*claim)); !claimed) {
    if (!Loader::has_only_copied_keys(target.other_position())) return claimed;
    return fail("{}. DEL {} gives it up and keeps the data", claimed.error().message, kStateKey);
  }
  Status status =
      run_step(options, [&] { return copy_and_verify(source, target, options, report); });
  if (status) return target.release();
  target.disconnect();
  // An import that has written nothing must not claim data that clients write later.
  if (!source.is_resumable(target)) {
    cli::report("the import is unfinished; with --replace, it empties the target and starts again");
  } else if (!target.position().empty() || !target.release()) {
    cli::report(fmt::format("the import is unfinished; the same command{} resumes it",
                            options.replace ? " without --replace" : ""));
  }
  return status;
}

}  // namespace

int run_import(const cli::Arguments& arguments) {
  ImportOptions options;
  cli::Flags flags("import", std::string(kSummary));
  add_import_flags(flags, options);
  if (const auto status = flags.parse(arguments)) return *status;
  if (options.repair || options.redis.source_detached) {
    options.redis.scan = options.source.once = true;
  }
  if (options.redis.source_lost) options.source.no_verify = true;
  options.file.spool_dir = options.redis.spool_dir;
  auto client = open_source_credentials(options)
                    .and_then([&] { return choose_databases(options); })
                    .and_then([&] { return check_combination(options); })
                    .and_then([&] { return options.target.make_client(); });
  if (!client) return flags.refuse(client.error().message);

  Target target(std::move(*client), options.target.db, options.source.timeout);
  etcd::VersionedTarget versioned(target);
  if (options.db == kVersionedDatabase) options.source.versioned = &versioned;
  Report report;
  const Status imported = run_step(options, [&] { return import_into(target, options, report); });
  if (imported) report.print_unmapped();
  cli::report(imported ? "finished: " + report.summary() : imported.error().message);
  return imported && report.clean() ? 0 : 1;
}

}  // namespace kvorum::import
