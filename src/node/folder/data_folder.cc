#include "node/folder/data_folder.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <set>
#include <sstream>
#include <utility>

#include "base/check.h"
#include "base/checked_lines.h"
#include "base/crc32c.h"
#include "base/damage.h"
#include "base/disk.h"
#include "base/file_memory.h"
#include "base/lasting_memory.h"
#include "base/parse_number.h"
#include "base/replace_file.h"
#include "identity/cluster_id.h"
#include "node/folder/plain_file.h"
#include "peer/proof.h"
#include "storage/store/store_folder.h"
#include "storage/store/stored_level.h"

namespace kvorum::server {

namespace {

Result<std::string> read_text(int fd, const std::string& path) {
  std::string text(4096, '\0');
  ssize_t got = pread(fd, text.data(), text.size(), 0);
  if (got < 0) return fail("can't read {}: {}", path, net::errno_text(errno));
  text.resize(static_cast<size_t>(got));
  return text;
}

// The content of a small file; nullopt if there is no such file.
Result<std::optional<std::string>> read_if_there(const std::string& path) {
  const Result<net::Fd> file = open_plain_file(path, O_RDONLY);
  if (!file) return tl::unexpected(file.error());
  if (!file->valid()) return std::nullopt;
  return read_text(file->get(), path);
}

Result<net::Fd> take_lock(const std::string& path) {
  Result<net::Fd> lock = open_plain_file(path, O_RDWR | O_CREAT);
  if (!lock) return lock;
  if (flock(lock->get(), LOCK_EX | LOCK_NB) != 0) {
    std::string holder = read_text(lock->get(), path).value_or("");
    holder.erase(holder.find_last_not_of('\n') + 1);
    return fail(
        "the data folder is in use by process {} ({} is locked): stop it, or choose another "
        "folder with --data-dir",
        holder.empty() ? "?" : holder, path);
  }
  // Only for people to read. The lock itself is what counts, even if the disk has no room for this.
  const std::string pid = std::to_string(getpid()) + "\n";
  if (ftruncate(lock->get(), 0) == 0) (void)!pwrite(lock->get(), pid.data(), pid.size(), 0);
  return lock;
}

// Whether the folder is missing or contains no data.
bool is_unused(const std::string& path) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(path, error), end; !error && at != end;
       at.increment(error)) {
    const std::string name = at->path().filename();
    if (name != "lost+found" && name != "LOCK") return false;
  }
  return true;
}

// A new node would start empty there, which looks as if the data were lost.
Status check_not_of_redis(const std::string& path) {
  std::error_code error;
  if (std::filesystem::exists(path + "/identity", error)) return ok();
  std::set<std::string> imports;
  for (std::filesystem::directory_iterator at(path, error), end; !error && at != end;
       at.increment(error)) {
    const std::filesystem::path name = at->path().filename();
    if (name.extension() == ".rdb" || name.extension() == ".aof" || name == "appendonlydir") {
      imports.insert("kvorum import " + at->path().string());
    }
  }
  if (imports.empty()) return ok();
  return fail(
      "{} has the data of Redis. To load them, name it with --dir instead. Or start kvorum with "
      "another --data-dir, and then run: {}",
      path, fmt::join(imports, ", or else: "));
}

Status check_not_a_backup(const std::string& path) {
  if (path_exists(path + "/manifest")) {
    return fail(
        "{0} is a backup, not a data folder: 'kvorum restore {0} --data-dir <new folder>' "
        "makes one from it",
        path);
  }
  return ok();
}

// Only the owner may access what is in the folder.
void make_private(const std::string& path) {
  struct stat info {};
  if (stat(path.c_str(), &info) != 0 || (info.st_mode & 077) == 0) return;
  (void)!chmod(path.c_str(), info.st_mode & 0700);
}

// The format of <data>/session.
std::string session_text(uint64_t session) {
  const std::string number = std::to_string(session);
  return fmt::format("{} {:08x}\n", number, crc32c(number));
}

// Two copies of a folder begin incarnations with the same number once in 2^36 cases. There is room
// for 2^28 incarnations.
uint64_t random_step() {
  return 1 + (random_u64() >> 28);
}

// Also positive as a signed number, because clients parse ids that way.
raft::NodeId new_node_id() {
  return raft::NodeId((random_u64() >> 1) | 1);
}

tl::unexpected<Error> damaged(const std::string& path) {
  return fail("{} is damaged (its checksum does not fit). {}", path, kDamageAdvice);
}

// In milliseconds; 0 if there is no such file.
Result<uint64_t> read_duration(const std::string& path) {
  const Result<std::optional<std::string>> text = read_if_there(path);
  if (!text) return tl::unexpected(text.error());
  uint64_t ms = 0;
  if (!*text) return ms;
  const std::optional<std::string_view> lines = without_checksum(**text);
  if (!lines || !parse_number(named_values(*lines)["ms"], ms)) return damaged(path);
  return ms;
}

Status write_duration(const std::string& path, uint64_t ms) {
  return replace_file(path, with_checksum(fmt::format("ms {}\n", ms)));
}

}  // namespace

std::string path_of(const std::string& folder, identity::Save::File file) {
  using File = identity::Save::File;
  return folder + (file == File::kPromise ? "/follows"
                   : file == File::kPlan  ? "/takeover"
                                          : "/stopped");
}

uint64_t random_u64() {
  uint64_t value = 0;
  CHECK(getrandom(&value, sizeof(value), 0) == sizeof(value), "getrandom failed");
  return value;
}

std::string random_hex(size_t digits) {
  return peer::random_nonce().substr(0, digits);
}

// The child of a fork() may have the file too, so closing it would not release the lock.
DataFolder::~DataFolder() {
  if (lock_.valid()) (void)flock(lock_.get(), LOCK_UN);
}

Result<DataFolder> DataFolder::lock(const std::string& path) {
  if (Status made = storage::make_folder(path); !made) return tl::unexpected(made.error());
  Result<net::Fd> lock = take_lock(path + "/LOCK");
  if (!lock) return tl::unexpected(lock.error());
  DataFolder folder(path, std::move(*lock));
  for (const std::string& each : {path, folder.store_path()}) remove_file_memory_leftovers(each);
  let_memory_overflow_into(path);
  for (const std::string& each : {path, folder.store_path(), folder.wal_path()}) {
    overwrite_in_place(net::Fd(::open(each.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)).get());
  }
  return folder;
}

Status DataFolder::check(const std::string& path) {
  if (path_exists(path + "/identity")) {
    return inspect(path).map([](const DataFolder&) {});
  }
  return check_not_of_redis(path).and_then([&] { return check_not_a_backup(path); });
}

Result<DataFolder> DataFolder::open(const std::string& path, const ClusterToJoin& join) {
  if (Status ours = check_not_of_redis(path); !ours) return tl::unexpected(ours.error());
  Result<DataFolder> folder = lock(path);
  if (!folder) return folder;
  Result<std::optional<std::string>> identity = read_if_there(path + "/identity");
  if (!identity) return tl::unexpected(identity.error());
  // A folder that contains other things as well may need to stay accessible, so only our parts of
  // it are made private.
  if (!*identity && is_unused(path)) make_private(path);
  for (const std::string& part : {folder->wal_path(), folder->store_path()}) make_private(part);
  const Status status = *identity ? folder->read_identity(**identity) : folder->make_identity(join);
  if (!status) return tl::unexpected(status.error());
  if (folder->identity_.unfinished) {
    return fail("'kvorum force-new-cluster' was interrupted on the data folder {}: run it again",
                path);
  }
  Result<std::optional<std::string>> divergence = read_if_there(folder->divergence_path());
  if (!divergence) return tl::unexpected(divergence.error());
  folder->divergence_ = divergence->value_or("");
  Result<std::optional<std::string>> stopped =
      read_if_there(path_of(path, identity::Save::File::kStopped));
  if (!stopped) return tl::unexpected(stopped.error());
  folder->why_stopped_ = stopped->value_or("");
  return folder;
}

Result<DataFolder> DataFolder::open_existing(const std::string& path) {
  std::error_code error;
  if (!std::filesystem::exists(path + "/identity", error)) {
    if (error) return fail("can't read {}: {}", path, error.message());
    return fail("{} is not the data folder of a kvorum node: it has no file 'identity'", path);
  }
  Result<DataFolder> folder = lock(path);
  if (!folder) return folder;
  Result<std::optional<std::string>> identity = read_if_there(path + "/identity");
  if (!identity) return tl::unexpected(identity.error());
  if (Status s = folder->read_identity(identity->value_or("")); !s)
    return tl::unexpected(s.error());
  return folder;
}

Result<DataFolder> DataFolder::make(const std::string& path) {
  if (!is_unused(path)) {
    return fail("the folder {} is not empty, and nothing in it is overwritten: choose another one",
                path);
  }
  Result<DataFolder> folder = lock(path);
  if (!folder) return folder;
  make_private(path);
  folder->identity_.node = new_node_id();
  folder->identity_.lineage.cluster = identity::copy_id(random_u64(), SystemClock().wall_ms());
  return folder;
}

Result<DataFolder> DataFolder::inspect(const std::string& path) {
  DataFolder folder(path, net::Fd());
  const Result<std::optional<std::string>> identity = read_if_there(path + "/identity");
  if (!identity) return tl::unexpected(identity.error());
  if (!*identity) return fail("{}/identity is missing. {}", path, kDamageAdvice);
  if (Status s = folder.read_identity(**identity); !s) return tl::unexpected(s.error());
  if (folder.identity_.unfinished)
    return fail("'kvorum force-new-cluster' was interrupted: run it again");
  if (auto number = folder.last_incarnation(); !number) return tl::unexpected(number.error());
  if (auto promised = folder.promised_ms(); !promised) return tl::unexpected(promised.error());
  const std::string plan_path = path_of(path, identity::Save::File::kPlan);
  const std::optional<std::string> plan = read_if_there(plan_path).value_or(std::nullopt);
  if (plan && !without_checksum(*plan)) return damaged(plan_path);
  return folder;
}

Status DataFolder::read_identity(const std::string& text) {
  const std::string path = path_ + "/identity";
  const NamedValues shown = named_values(text);
  const auto format = shown.find("format");
  if (format == shown.end() || format->second.ends_with('\r')) return damaged(path);
  const bool unfinished = format->second == kUnfinishedFormat;
  has_level_11_ = format->second == kLevel11Format;
  if (format->second != kFormat && !has_level_11_ && !unfinished) {
    return fail("{} has format '{}', this kvorum reads {}: start the version that wrote it", path,
                format->second, kFormat);
  }
  const std::optional<std::string_view> lines = without_checksum(text);
  if (!lines) return damaged(path);
  NamedValues values = named_values(*lines);
  const uint64_t node = parse_number<uint64_t>(values["node"]).value_or(0);
  std::optional<identity::Lineage> lineage = identity::Lineage::from_lines(values);
  if (node == 0 || !lineage) return fail("{} is malformed", path);
  identity_ = {raft::NodeId(node), std::move(*lineage), values["began"] == "joined", unfinished,
               values["began"] == "detached"};
  return ok();
}

Status DataFolder::set_divergence(const std::string& how) {
  divergence_ = how;
  if (!how.empty()) return replace_file(divergence_path(), how + "\n");
  return remove_if_there(divergence_path());
}

// Only the file's time tells how much of a promise is left.
identity::Stored DataFolder::stored_identity() const {
  const std::string promise = path_of(path_, identity::Save::File::kPromise);
  identity::Stored stored{identity_, is_new_, why_stopped_,
                          read_if_there(promise).value_or(std::nullopt).value_or("")};
  std::error_code error;
  const auto made = std::filesystem::last_write_time(promise, error);
  if (error) return stored;
  stored.promise_age = std::chrono::floor<std::chrono::seconds>(
      std::filesystem::file_time_type::clock::now() - made);
  return stored;
}

// Includes incarnations of older versions, which may have run on the folder since.
Result<replica::Incarnation> DataFolder::last_incarnation() const {
  replica::Incarnation last;
  const std::string run_path = path_ + "/run";
  Result<std::optional<std::string>> run = read_if_there(run_path);
  if (!run) return tl::unexpected(run.error());
  if (*run) {
    const std::optional<std::string_view> lines = without_checksum(**run);
    if (!lines) return damaged(run_path);
    NamedValues values = named_values(*lines);
    if (!parse_number(values["number"], last.number)) return damaged(run_path);
    std::istringstream series{std::string(values["series"])};  // older versions write none
    for (uint64_t number = 0; series >> number;) last.series.push_back(number);
  }
  const std::string session_path = path_ + "/session";
  Result<std::optional<std::string>> session = read_if_there(session_path);
  if (!session) return tl::unexpected(session.error());
  if (*session) {
    const std::string_view text = **session;
    const uint64_t number = parse_number<uint64_t>(text.substr(0, text.find(' '))).value_or(0);
    if (text != session_text(number)) return damaged(session_path);
    // After a crash between the writes of the two files, an older version may have counted on.
    if (number < last.number && !std::ranges::binary_search(last.series, number)) {
      last.series.clear();
    }
    last.number = std::max(last.number, number);
  }
  return last;
}

Result<replica::Incarnation> DataFolder::begin_incarnation(uint64_t least) {
  const Result<replica::Incarnation> last = last_incarnation();
  if (!last) return tl::unexpected(last.error());
  replica::Incarnation incarnation = last->next(least, random_step());
  const std::string text = with_checksum(fmt::format("number {}\nseries {}\n", incarnation.number,
                                                     fmt::join(incarnation.series, " ")));
  if (Status s = replace_file(path_ + "/run", text); !s) return tl::unexpected(s.error());
  if (Status s = replace_file(path_ + "/session", session_text(incarnation.number)); !s) {
    return tl::unexpected(s.error());
  }
  return incarnation;
}

Result<uint64_t> DataFolder::promised_ms() const {
  return read_duration(path_ + "/promise");
}

Status DataFolder::note_promise(uint64_t ms) const {
  return write_duration(path_ + "/promise", ms);
}

uint64_t DataFolder::time_lag_ms() const {
  return read_duration(path_ + "/lag").value_or(0);
}

Status DataFolder::note_time_lag(uint64_t ms) const {
  return write_duration(path_ + "/lag", ms);
}

Status DataFolder::make_identity(const ClusterToJoin& join) {
  if (Status unused = check_not_a_backup(path_); !unused) return unused;
  for (const std::string& part : {wal_path(), store_path()}) {
    if (std::filesystem::exists(part)) {
      return fail(
          "{} exists but {}/identity does not: this is not a whole kvorum folder, perhaps because "
          "restoring it was interrupted. Choose an empty one, and restore a backup there or join",
          part, path_);
    }
  }
  const Result<std::optional<std::string>> found = join ? join() : std::nullopt;
  if (!found) return tl::unexpected(found.error());
  const std::string cluster =
      found->value_or(identity::founding_id(random_u64(), SystemClock().wall_ms()));
  if (cluster.size() != identity::kClusterDigits) return fail("'{}' is no cluster id", cluster);
  is_new_ = true;
  return save_identity({new_node_id(), {cluster}, found->has_value()});
}

Status DataFolder::save_identity(identity::Identity identity) {
  identity_ = std::move(identity);
  return write_identity();
}

bool DataFolder::adopt_level(FeatureLevel level) {
  if (!lacks_level(level)) return false;
  has_level_11_ = true;
  return true;
}

bool DataFolder::lacks_level(FeatureLevel level) const {
  return storage::is_stored_apart(level) && !has_level_11_;
}

Status DataFolder::note_level(FeatureLevel level) {
  if (!adopt_level(level)) return ok();
  Status written = write_identity();
  has_level_11_ = written.has_value();
  return written;
}

Status DataFolder::write_identity() const {
  const std::string_view format = has_level_11_ ? kLevel11Format : kFormat;
  const char* began = identity_.joined ? "joined" : identity_.detached ? "detached" : "formed";
  const std::string text = fmt::format("format {}\n{}node {}\nbegan {}\n",
                                       identity_.unfinished ? kUnfinishedFormat : format,
                                       identity_.lineage.lines(), identity_.node, began);
  return replace_file(path_ + "/identity", with_checksum(text));
}

}  // namespace kvorum::server
