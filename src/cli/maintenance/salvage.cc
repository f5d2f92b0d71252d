// `kvorum salvage`: saves the readable keys of a damaged data folder as an RDB file, and those of
// etcd's API as a JSON file.

#include "node/recovery/salvage.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <map>

#include "base/clock.h"
#include "cli/maintenance/salvaged_etcd_keys.h"
#include "cli/maintenance/subcommands.h"
#include "cli/maintenance/verify.h"
#include "cli/printing.h"
#include "command/keys/export.h"
#include "node/recovery/salvage_replay.h"
#include "rdb/crc64.h"
#include "server/commands/command_rows.h"
#include "server/rdb/rdb_conversion.h"
#include "storage/store/store_folder.h"

namespace kvorum::maintenance {
namespace {

constexpr int kLossesStatus = 1;
constexpr int kNotSalvagedStatus = 2;

// Has another name until it is complete, and never replaces a file.
class SalvageFile {
 public:
  explicit SalvageFile(const std::string& path) : path_(path), unfinished_(path + ".part") {}
  ~SalvageFile() {
    if (file_) ::unlink(unfinished_.c_str());
  }
  SalvageFile(const SalvageFile&) = delete;
  SalvageFile& operator=(const SalvageFile&) = delete;

  Status create() {
    if (std::error_code error; std::filesystem::exists(path_, error)) {
      return fail("{} exists: remove it, or name another file", path_);
    }
    auto file = files_->open(unfinished_, storage::FileSystem::Mode::kCreateNew);
    if (!file) return fail("{}", file.error().message);
    file_ = std::move(*file);
    // It has all keys, whoever may read them.
    std::error_code ignored;
    using std::filesystem::perms;
    std::filesystem::permissions(unfinished_, perms::owner_read | perms::owner_write, ignored);
    return ok();
  }

  Status write(uint64_t offset, std::string_view bytes) {
    bytes_ = std::max(bytes_, offset + bytes.size());
    const storage::IoStatus written = file_->write(offset, bytes);
    return written ? ok() : fail("{}", written.error().message);
  }

  Status append(std::string_view bytes) { return write(bytes_, bytes); }

  Status append_rdb_checksum() {
    constexpr size_t kPartBytes = 1 << 20;
    uint64_t crc = 0;
    for (uint64_t offset = 0; offset < bytes_; offset += kPartBytes) {
      const auto part = file_->read(offset, kPartBytes);
      if (!part) return fail("{}", part.error().message);
      crc = rdb::crc64(*part, crc);
    }
    std::string checksum;
    rdb::write_checksum(crc, checksum);
    return append(checksum);
  }

  Status finish() {
    storage::IoStatus done = file_->sync_data();
    if (done) done = files_->rename(unfinished_, path_);
    if (!done) return fail("{}", done.error().message);
    return storage::sync_path(storage::parent_folder(path_));
  }

 private:
  const std::unique_ptr<storage::FileSystem> files_ = storage::make_posix_file_system();
  const std::string path_;
  const std::string unfinished_;
  std::unique_ptr<storage::File> file_;
  uint64_t bytes_ = 0;
};

class KeySalvage {
 public:
  KeySalvage(const server::Salvaged& salvaged, storage::View& view)
      : salvaged_(salvaged),
        losses_(salvaged.store->losses()),
        keys_(view, std::max(SystemClock().wall_ms(), view.applied_state().stamp), 0) {}

  void save(rdb::FileWriter& file) {
    if (!server::lost_shared_rows(*salvaged_.store)) server::export_libraries(keys_, file);
    std::optional<uint32_t> selected;
    keys_.view().for_each({}, [&](std::string_view stored, const storage::Record& record) {
      const std::optional<command::QualifiedKey> key = key_of(stored);
      const auto loss = losses_.keys.find(stored);
      const bool unreadable = loss != losses_.keys.end() && loss->second.unreadable;
      if (!key || unreadable || keys_.due(record.header)) return true;
      if (std::exchange(selected, key->database) != key->database) file.database(key->database);
      command::export_key(keys_, key->key, record, file);
      ++saved_;
      return file.spill();
    });
  }

  // Returns whether anything is lost.
  bool list_losses(const std::string& path) {
    uint64_t lost = 0;
    uint64_t outdated = 0;
    for (const auto& [stored, loss] : losses_.keys) {
      const std::optional<command::QualifiedKey> key = key_of(stored);
      const std::optional<storage::KeyHeader> header = keys_.view().header(stored);
      if (!key || (!loss.outdated && header && keys_.due(*header))) continue;
      ++(loss.unreadable ? lost : outdated);
      fmt::print("{} db {} {}\n", loss.unreadable ? "lost" : "outdated", key->database,
                 cli::printable(key->key));
    }
    const bool lost_more = list_other_losses();
    fmt::print("saved {} keys to {}; {} lost, {} outdated, {} writes of the log left out\n", saved_,
               path, lost + losses_.unnamed_count, outdated, salvaged_.writes_left_out);
    return lost_more || lost + outdated > 0;
  }

 private:
  // Nothing for a key that FLUSHDB has removed.
  std::optional<command::QualifiedKey> key_of(std::string_view stored) {
    const auto [space, name] = keys_.keys().databases().split(stored);
    std::optional<uint32_t> database = keys_.keys().databases().database_of(space);
    if (salvaged_.lost_databases) database = guess_database(space);
    return database ? std::optional(command::QualifiedKey{*database, name}) : std::nullopt;
  }

  // A space that FLUSHDB has made has no database of its own number. It gets one without keys.
  uint32_t guess_database(uint32_t space) {
    if (space < command::kDatabasesMax) return space;
    if (const auto known = guessed_.find(space); known != guessed_.end()) return known->second;
    for (bool used = true; used; ++next_guess_) {
      used = false;
      keys_.keys().for_each_in_space(next_guess_,
                                     [&used](std::string_view, const storage::Record&) {
                                       used = true;
                                       return false;
                                     });
    }
    return guessed_[space] = next_guess_ - 1;
  }

  bool list_other_losses() {
    for (const storage::KeyRange& range : losses_.unnamed) {
      fmt::print("lost keys of unknown names, from '{}' {}\n", cli::printable(range.first),
                 range.end ? fmt::format("to before '{}'", cli::printable(*range.end)) : "on");
    }
    const bool lost_shared = server::lost_shared_rows(*salvaged_.store);
    if (lost_shared) fmt::print("lost the libraries of functions, if there were any\n");
    if (salvaged_.lost_databases) {
      fmt::print(
          "lost the effects of SWAPDB and FLUSHDB, if there were any: keys may be in another "
          "database, and flushed keys may be back\n");
    } else if (losses_.all_outdated) {
      fmt::print(
          "any key may be outdated: the damage could not be located, or a write such as a script "
          "could not be repeated with certainty\n");
    }
    if (salvaged_.may_omit_elements) {
      fmt::print("streams, long strings and functions may lack parts: a page is missing\n");
    }
    return salvaged_.may_omit_elements || lost_shared || losses_.all_outdated ||
           !losses_.unnamed.empty();
  }

  const server::Salvaged& salvaged_;
  const storage::Losses& losses_;
  command::Keyspace keys_;
  uint64_t saved_ = 0;
  std::map<uint32_t, uint32_t> guessed_;  // databases by space
  uint32_t next_guess_ = 0;
};

// Returns whether anything is lost.
Result<bool> salvage(const std::string& path, const std::string& output) {
  const Result<net::Fd> lock = lock_out_nodes(path);
  if (!lock) return fail("{} is in use: stop the node first", path);
  if (Status readable = require_readable(path); !readable) return tl::unexpected(readable.error());
  const Result<server::DataFolder> folder = server::DataFolder::inspect(path);
  if (!folder) return tl::unexpected(folder.error());
  SalvageFile file(output);
  if (Status created = file.create(); !created) return tl::unexpected(created.error());
  const std::string etcd_output = output + ".etcd.json";
  SalvageFile etcd_file(etcd_output);
  if (Status created = etcd_file.create(); !created) return tl::unexpected(created.error());
  command::CommandTable table;
  server::add_all_rows(table);
  const Result<server::Salvaged> salvaged = server::salvage_folder(*folder, table);
  if (!salvaged) return tl::unexpected(salvaged.error());
  const std::unique_ptr<storage::Reader> reader = salvaged->store->rows().new_long_reader();
  storage::View& view = reader->begin();
  KeySalvage keys(*salvaged, view);
  rdb::FileWriter writer(
      [&file](uint64_t offset, std::string_view bytes) { return file.write(offset, bytes); });
  keys.save(writer);
  SalvagedEtcdKeys etcd_keys(*salvaged);
  Status saved = writer.finish();
  if (saved) saved = file.append_rdb_checksum();
  if (saved) {
    saved = etcd_keys.save(view, [&](std::string_view bytes) { return etcd_file.append(bytes); });
  }
  if (saved && etcd_keys.saved() > 0) saved = etcd_file.finish();
  if (saved) saved = file.finish();
  if (!saved) return tl::unexpected(saved.error());
  const bool lost_keys = keys.list_losses(output);
  return etcd_keys.list_losses(etcd_output) || lost_keys;
}

}  // namespace

int run_salvage(const cli::Arguments& arguments) {
  cli::Flags flags(
      "salvage",
      "Saves the readable keys of a damaged data folder as a file for 'kvorum import', "
      "and lists the others. Changes nothing in the folder. Exit status: 0 if nothing "
      "is lost, 1 if the file was written but something is lost, 2 if it was not.");
  std::string folder;
  std::string output;
  flags.require("folder", &folder, "The data folder of a node that is stopped");
  flags.require("file", &output,
                "The RDB file to create. The keys of etcd's API go to <file>.etcd.json");
  if (const std::optional<int> status = flags.parse(arguments)) return *status;
  const Result<bool> lost = salvage(storage::without_trailing_slash(folder), output);
  if (lost) return *lost ? kLossesStatus : 0;
  cli::report(lost.error().message);
  return kNotSalvagedStatus;
}

}  // namespace kvorum::maintenance
