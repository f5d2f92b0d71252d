#include "storage/store/store_tables.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/damage.h"
#include "base/feature_level.h"
#include "storage/store/store_folder.h"
#include "storage/store/store_format.h"
#include "storage/store/stored_level.h"

namespace kvorum::storage {
namespace {

// Sessions in addition to the readers': for the writer, checkpoints, backups, the RowFetcher, and
// the engine's threads.
constexpr uint32_t kOwnSessions = 40;

// Pages in memory are small so that a key is mostly found by binary search. What was added to a
// page since it was read is a list, which gets slower to search as it grows. Values up to 64 MiB
// stay on their page. As separate items (WiredTiger's overflow items) they would have to be copied
// with every change of their page, and would keep truncation from dropping whole pages.
constexpr const char* kKeysOptions =
    "key_format=u,value_format=u,leaf_page_max=8KB,internal_page_max=16KB,leaf_key_max=128KB,"
    "leaf_value_max=128MB,memory_page_max=256KB";
constexpr const char* kIndexOptions =
    "key_format=u,value_format=u,leaf_page_max=16KB,internal_page_max=16KB,leaf_key_max=128KB,"
    "memory_page_max=5MB";

// Rows are appended at one end and removed at the other.
constexpr const char* kHistoryOptions =
    "key_format=u,value_format=u,leaf_page_max=128KB,internal_page_max=16KB,leaf_value_max=128MB,"
    "memory_page_max=5MB";

// Mostly small rows. Collections are read in order, and their rows have long keys in common.
constexpr const char* kElementsOptions =
    "key_format=u,value_format=u,leaf_page_max=16KB,internal_page_max=16KB,leaf_key_max=128KB,"
    "leaf_value_max=128MB,memory_page_max=256KB";

constexpr const char* kMetaOptions = "key_format=u,value_format=u";

std::string engine_options(const StoreOptions& options) {
  // README.md, "WiredTiger's options", gives the reason for each.
  return fmt::format(
      "create,config_base=false,use_environment=false,log=(enabled=false),mmap=false,"
      "cache_size={},session_max={},statistics=(fast),checkpoint=(wait=0),"
      "eviction=(threads_min=1,threads_max=2),eviction_target=80,eviction_trigger=95,"
      "eviction_dirty_target=50,eviction_dirty_trigger=80,eviction_checkpoint_target=0,"
      "file_manager=(close_idle_time=0),error_prefix=\"\"{}{}",
      std::max<uint64_t>(options.cache_bytes, 1 << 20), options.readers_max + kOwnSessions,
      options.engine_options.empty() ? "" : ",", options.engine_options);
}

struct TableSpec {
  const char* uri;
  const char* options;
};
// In the order of creation. If the last one exists, all do, or the store is older.
constexpr TableSpec kTables[] = {{kKeysUri, kKeysOptions},
                                 {kCreatedUri, kIndexOptions},
                                 {kDeadlinesUri, kIndexOptions},
                                 {kHistoryUri, kHistoryOptions},
                                 {kMetaUri, kMetaOptions}};

// Returns whether the last of our tables exists. Fails if the database has other tables.
Result<bool> has_last_table(WtConnection& connection, WtSession& session,
                            const std::string& folder) {
  bool found = false;
  WtWalk walk(session, "metadata:");
  while (walk.get()->next(walk.get()) == 0) {
    const char* key = nullptr;
    wt_check(walk.get()->get_key(walk.get(), &key), "read the list of tables");
    const std::string_view uri(key);
    if (!uri.starts_with("table:")) continue;
    if (uri != kElementsUri &&
        std::ranges::none_of(kTables, [uri](const TableSpec& table) { return uri == table.uri; })) {
      return fail("the folder {} holds a database that is not a store of kvorum: it has {}", folder,
                  uri);
    }
    found |= uri == kMetaUri;
    if (uri == kElementsUri) connection.note_elements();
  }
  return found;
}

Status try_table(WtConnection& connection, WtSession& session, const char* uri,
                 const std::string& folder) {
  WT_CURSOR* cursor = nullptr;
  int code = session.get()->open_cursor(session.get(), uri, nullptr, nullptr, &cursor);
  if (code != 0) return tl::unexpected(connection.opening_failed(code, folder));
  cursor->close(cursor);
  return ok();
}

// Returns 0 if the creation of the store was interrupted before the format was written.
Result<uint32_t> read_format(WtConnection& connection, WtSession& session,
                             const std::string& folder) {
  if (Status opens = try_table(connection, session, kMetaUri, folder); !opens) {
    return tl::unexpected(opens.error());
  }
  WtWalk meta(session, kMetaUri);
  set_key(meta.get(), kMetaFormat);
  int code = meta.get()->search(meta.get());
  if (code == WT_NOTFOUND) return 0;
  if (code != 0) return tl::unexpected(connection.opening_failed(code, folder));
  const std::string_view bytes = value_of(meta.get());
  return bytes.size() == sizeof(uint32_t) ? get_u32_le(bytes.data()) : UINT32_MAX;
}

Status check_format(uint32_t format, const std::string& folder) {
  if (format > kStoreFormat) {
    return fail(
        "the store in {} has format {}, made by a newer version of kvorum; this one reads format "
        "{}",
        folder, format, kStoreFormat);
  }
  if (format < kPlainStoreFormat) {
    return fail(
        "the store in {} has format {}, made by an older version of kvorum; this one reads "
        "formats from {} on. Start the version that made it",
        folder, format, kPlainStoreFormat);
  }
  return ok();
}

Status check_tables(WtConnection& connection, WtSession& session, const std::string& folder) {
  for (const char* uri : tables_of(connection)) {
    if (Status opens = try_table(connection, session, uri, folder); !opens) return opens;
  }
  return ok();
}

// A crash may interrupt this anywhere. The format is written last, and shows that the store is
// complete.
Status make_tables(WtConnection& connection, WtSession& session, const StoreOptions& options) {
  const std::string& folder = options.folder;
  WT_SESSION* engine = session.get();
  for (const TableSpec& table : kTables) {
    const bool small_blocks = options.small_blocks && std::string_view(table.uri) == kKeysUri;
    const std::string layout =
        fmt::format("{}{}", table.options, small_blocks ? ",allocation_size=512" : "");
    int code = engine->create(engine, table.uri, layout.c_str());
    if (code != 0) return tl::unexpected(connection.opening_failed(code, folder));
  }
  char applied[kAppliedBytesMin];
  encode_applied({}, applied);
  char format[sizeof(uint32_t)];
  put_u32_le(format, kPlainStoreFormat);
  {
    WtWalk meta(session, kMetaUri);
    session.begin();
    auto insert = [&meta](std::string_view key, std::string_view value) {
      set_key(meta.get(), key);
      set_value(meta.get(), value);
      wt_check(meta.get()->insert(meta.get()), "write the store's format");
    };
    insert(kMetaApplied, {applied, sizeof(applied)});
    insert(kMetaFormat, {format, sizeof(format)});
    wt_check(engine->commit_transaction(engine, nullptr), "write the store's format");
  }
  return take_checkpoint(session, folder);
}

Status prepare_tables(WtConnection& connection, const StoreOptions& options, Presence presence) {
  const std::string& folder = options.folder;
  WtSession session(connection);
  Result<bool> created = has_last_table(connection, session, folder);
  if (!created) return tl::unexpected(created.error());
  if (*created) {
    Result<uint32_t> format = read_format(connection, session, folder);
    if (!format) return tl::unexpected(format.error());
    if (*format != 0) {
      Status known = check_format(*format & ~kFormatPostponed, folder);
      if (!known || presence == Presence::kOnlyMeta) return known;
      return check_tables(connection, session, folder);
    }
  }
  if (presence != Presence::kMakeIfMissing) {
    return fail("the store in {} is not whole: its making or copying was cut short", folder);
  }
  return make_tables(connection, session, options);
}

Result<AppliedState> read_state(WT_CURSOR* meta, const std::string& folder) {
  auto find = [meta](std::string_view name) {
    set_key(meta, name);
    return meta->search(meta);
  };
  AppliedState state;
  if (find(kMetaApplied) != 0 || !decode_applied(value_of(meta), state)) {
    return fail("the store in {} is damaged: it does not say what was applied. {}", folder,
                kDamageAdvice);
  }
  if (state.configuration_changes == 0) return state;
  const std::string level_row(find(kMetaLevel) == 0 ? value_of(meta) : std::string_view());
  const bool found = find(kMetaConfiguration) == 0;
  const FeatureLevel level =
      found ? stored_level(value_of(meta), level_row, state.configuration_changes) : FeatureLevel();
  if (!level.is_supported()) {
    return fail(
        "the store in {} is at feature level {}, and this version of kvorum supports only {}: "
        "start "
        "the version that ran before, or a newer one",
        folder, level, kFeatureLevelMax);
  }
  raft::Configuration configuration;
  if (!found || !raft::decode(value_of(meta), configuration)) {
    return fail("the store in {} is damaged: it does not say who the members are. {}", folder,
                kDamageAdvice);
  }
  configuration.level = level;
  state.configuration = SharedValue(std::move(configuration));
  if (find(kMetaSerialOffset) == 0) state.serial_offset = decode_serial_offset(value_of(meta));
  return state;
}

}  // namespace

const char* uri_of(Table table) {
  constexpr std::array<const char*, kTableCount> kUris = {kKeysUri, kCreatedUri, kDeadlinesUri,
                                                          kElementsUri, kHistoryUri};
  return kUris[static_cast<size_t>(table)];
}

std::vector<const char*> tables_of(WtConnection& connection) {
  std::vector<const char*> tables;
  for (const TableSpec& table : kTables) tables.push_back(table.uri);
  if (connection.has_elements()) tables.push_back(kElementsUri);
  return tables;
}

void create_elements_table(WtConnection& connection) {
  WtSession session(connection);
  wt_check(session.get()->create(session.get(), kElementsUri, kElementsOptions), "create a table");
  connection.note_elements();
}

Status take_checkpoint(WtSession& session, const std::string& folder) {
  int code = session.get()->checkpoint(session.get(), nullptr);
  if (code == WT_PANIC) wt_fatal(code, "take a checkpoint");
  if (code != 0) return fail("could not take a checkpoint in {}: {}", folder, wt_error(code));
  return ok();
}

Result<std::unique_ptr<WtConnection>> open_engine(const StoreOptions& options, Presence presence) {
  const std::string& folder = options.folder;
  if (presence == Presence::kMakeIfMissing) {
    if (Status made = make_folder(folder); !made) return tl::unexpected(made.error());
  }
  if (::access(folder.c_str(), R_OK | W_OK | X_OK) != 0) {
    return fail("no permission to use the folder {}: {}", folder, std::strerror(errno));
  }
  Result<bool> recorded = examine_store_folder(folder);
  if (!recorded) return tl::unexpected(recorded.error());
  if (presence == Presence::kMustExist && !*recorded) {
    return fail("the folder {} holds no store", folder);
  }
  if (!*recorded) remove_incomplete_creation(folder);
  if (has_stale_backup_record(folder)) {
    if (Status removed = remove_backup_record(folder); !removed) {
      return tl::unexpected(removed.error());
    }
  }
  return open_tables(options, presence, nullptr);
}

Result<std::unique_ptr<WtConnection>> open_tables(const StoreOptions& options, Presence presence,
                                                  FrozenFiles* frozen) {
  const std::string& folder = options.folder;
  auto connection = WtConnection::open(folder, engine_options(options), options.log,
                                       options.disk_full, options.watch, frozen);
  if (!connection) return connection;
  if (Status ready = prepare_tables(**connection, options, presence); !ready) {
    return tl::unexpected(ready.error());
  }
  return connection;
}

void rewrite_state(WtConnection& connection) {
  WtSession session(connection);
  WtWalk meta(session, kMetaUri);
  set_key(meta.get(), kMetaApplied);
  int code = meta.get()->search(meta.get());
  if (code == 0) {
    const std::string state(value_of(meta.get()));
    set_value(meta.get(), state);
    code = meta.get()->update(meta.get());
  }
  if (!wt_retryable(code)) wt_check(code, "write the applied state again");
}

Result<AppliedState> read_checkpointed_state(WtConnection& connection, const std::string& folder) {
  WtSession session(connection);
  WtWalk meta(session, kMetaUri, "checkpoint=WiredTigerCheckpoint");
  return read_state(meta.get(), folder);
}

}  // namespace kvorum::storage
