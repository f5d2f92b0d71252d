// `kvorum check`: judges a folder with the code that a starting node uses, but changes nothing.

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <optional>

#include "base/damage.h"
#include "base/time_text.h"
#include "cli/maintenance/archive/check_archive.h"
#include "cli/maintenance/contents.h"
#include "cli/maintenance/etcd_contents.h"
#include "cli/maintenance/stream/read_stream.h"
#include "cli/maintenance/subcommands.h"
#include "cli/maintenance/verify.h"
#include "node/folder/data_folder.h"
#include "node/folder/stored_state.h"
#include "replica/entry_execution.h"
#include "server/commands/command_rows.h"
#include "storage/store/read_only_files.h"
#include "storage/store/store_folder.h"
#include "storage/store/store_swap.h"
#include "storage/wal/wal_recovery.h"

namespace kvorum::maintenance {
namespace {

namespace fs = std::filesystem;

constexpr int kDamagedStatus = 1;
constexpr int kNotCheckedStatus = 2;

bool is_present(const fs::path& path) {
  std::error_code error;
  return fs::exists(path, error);
}

std::vector<std::string> names_if_any(const fs::path& folder) {
  return storage::names_in(folder).value_or(std::vector<std::string>());
}

bool has_file_ending(const fs::path& folder, std::string_view suffix) {
  return std::ranges::any_of(names_if_any(folder),
                             [suffix](const std::string& name) { return name.ends_with(suffix); });
}

struct Shown {
  bool keys = false;
  bool entries = false;
  uint64_t from = 0;
};

// Whether an error comes from a limit of this process, and so says nothing about the files.
bool names_shortage(std::string_view message) {
  return std::ranges::any_of(std::array{ENOMEM, EAGAIN, EMFILE, ENFILE}, [message](int code) {
    return message.find(std::strerror(code)) != std::string_view::npos;
  });
}

class FolderCheck {
 public:
  explicit FolderCheck(Shown shown) : shown_(shown) {}
  bool found_damage() const { return damaged_; }

  // Fails if the folder could not be checked.
  Status run(const fs::path& folder) {
    if (names_stream(folder)) {
      if (shown_.keys)
        return fail("--keys needs a folder: restore the stream, and check the result");
      return check_stream(folder).map([this](bool intact) { damaged_ = !intact; });
    }
    if (Status readable = require_readable(folder); !readable) return readable;
    const Result<net::Fd> lock = lock_out_nodes(folder);
    if (!lock) return tl::unexpected(lock.error());
    if (is_present(folder / "identity") || is_present(folder / "wal")) {
      check_data_folder(folder);
    } else if (is_present(folder / "manifest") || is_present(folder / "store")) {
      check_backup(folder);
    } else if (archive::is_archive(folder)) {
      return archive::check_archive(folder).map([this](bool intact) { damaged_ = !intact; });
    } else if (has_file_ending(folder, ".wal")) {
      check_log(folder, nullptr);
    } else if (has_file_ending(folder, ".wt")) {
      show_keys(report_store(verify_store(folder)).get());
    } else {
      return fail("{} is not a data folder, log, store, snapshot or backup", folder.string());
    }
    return damaged_ ? ok() : checked_;
  }

 private:
  void report_damage(std::string_view part, std::string_view message) {
    if (!checked_) return;  // what follows a shortage may come from it too
    if (names_shortage(message)) {
      checked_ = fail("the {} could not be checked: {}", part, without_advice(message));
      return;
    }
    damaged_ = true;
    fmt::print("{}: DAMAGED: {}\n", part, message);
  }

  void report_missing(std::string_view part, const fs::path& folder) {
    report_damage(part,
                  fmt::format("the files in {} are missing. {}", folder.string(), kDamageAdvice));
  }

  void check_data_folder(const fs::path& folder) {
    check_identity(folder);
    const fs::path store = storage::folder_before_settling(folder / "store");
    std::unique_ptr<storage::FrozenStore> intact;
    if (has_file_ending(store, ".wt")) {
      intact = report_store(verify_store(store));
    } else {
      report_missing("store", store);
    }
    check_log(folder / "wal", intact.get());
    show_keys(intact.get());
  }

  void check_identity(const fs::path& folder) {
    const auto data = server::DataFolder::inspect(folder);
    if (!data) return report_damage("identity", data.error().message);
    fmt::print("identity: node {} of cluster {}\n", data->node(), data->cluster());
    if (!is_present(data->divergence_path())) return;
    report_damage("data", "they differ from the majority's. Start the node: it will replace them");
  }

  void check_backup(const fs::path& folder) {
    const Result<replica::Backup> backup = replica::read_backup(folder);
    if (!backup) return report_damage("manifest", backup.error().message);
    fmt::print("manifest: backup of cluster {}, taken {}\n", backup->cluster,
               utc_text(backup->taken_ms));
    if (backup->stale == true) fmt::print("manifest: {}\n", replica::kStaleBackup);
    show_keys(report_store(verify_backup(*backup)).get());
  }

  // Returns the store if it is intact.
  std::unique_ptr<storage::FrozenStore> report_store(VerifiedStore store) {
    if (!store) {
      report_damage("store", store.error().message);
      return nullptr;
    }
    report_state("store", **store);
    return std::move(*store);
  }

  static void report_state(std::string_view part, storage::FrozenStore& store) {
    const storage::AppliedState state = store.view().applied_state();
    fmt::print("{}: {} keys at entry {}, revision {}{}\n", part, count_keys(store.view()),
               state.applied.index, state.revision, and_etcd_state(store.view()));
  }

  void show_keys(storage::FrozenStore* store) const {
    if (shown_.keys && store != nullptr) print_keys(store->view());
  }

  // The changes stay in memory.
  void execute_log(const storage::WalRecovery& log, storage::FrozenStore& store) {
    if (log.entries.empty() || !server::continues(log, store.view().applied_state().applied))
      return;
    command::CommandTable table;
    server::add_all_rows(table);
    if (const Status known = replica::check_executable(table, log.entries); !known) {
      return report_damage("log", known.error().message);
    }
    store.change(
        [&](storage::Writer& writer) { replica::execute_entries(table, log.entries, writer); });
    report_state("store and log", store);
  }

  void check_log(const fs::path& folder, storage::FrozenStore* store) {
    std::optional<raft::Index> applied;
    if (store != nullptr) applied = store->view().applied_state().applied.index;
    if (!has_file_ending(folder, ".wal")) return report_missing("log", folder);
    if (shown_.entries || shown_.from != 0) print_log(folder, shown_.from);
    const auto files = storage::make_read_only_file_system();
    // Without a store, the log may begin anywhere.
    const auto log =
        storage::wal::recover_log(*files, folder, applied.value_or(raft::Index(INT64_MAX)));
    if (!log) return report_damage("log", log.error().message);
    fmt::print("log: ends with entry {}, term {}\n", log->last.index, log->last.term);
    if (log->recovery.torn_bytes > 0) {
      fmt::print(
          "log: a torn tail of {} bytes follows. This write was interrupted and never "
          "acknowledged. The node removes it when it starts\n",
          log->recovery.torn_bytes);
    }
    if (applied && log->last.index < *applied) {
      fmt::print(
          "log: it ends before the store, as after a crash while a snapshot was installed. "
          "The node continues from the store. If segments were removed, put them back first\n");
    }
    if (store != nullptr) execute_log(log->recovery, *store);
  }

  const Shown shown_;
  bool damaged_ = false;
  Status checked_;
};

}  // namespace

int run_check(const cli::Arguments& arguments) {
  cli::Flags flags("check",
                   "Verifies files without changing them. Exit status: 0 if they are intact, 1 if "
                   "they are damaged, 2 if they could not be checked.");
  std::string folder;
  Shown shown;
  flags.require(
      "folder", &folder,
      "A data folder, log, store, snapshot, backup or archive; - is a backup on standard input");
  flags.add("--keys", &shown.keys, "Print the keys; for a data folder, after executing its log");
  flags.add("--entries", &shown.entries, "Print the log's entries with their commands");
  flags.add("--from", &shown.from, "Print the log's entries from this index on");
  if (const std::optional<int> status = flags.parse(arguments)) return *status;
  FolderCheck check(shown);
  if (const Status checked = check.run(storage::without_trailing_slash(folder)); !checked) {
    cli::report(checked.error().message);
    return kNotCheckedStatus;
  }
  fmt::print("{} is {}\n", folder == "-" ? "standard input" : folder,
             check.found_damage() ? "damaged" : "intact");
  return check.found_damage() ? kDamagedStatus : 0;
}

}  // namespace kvorum::maintenance
