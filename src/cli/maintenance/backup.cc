// `kvorum backup`: asks the local node for backups, verifies them, and removes old ones.

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "base/plain_name.h"
#include "base/time_text.h"
#include "cli/child.h"
#include "cli/client_options.h"
#include "cli/maintenance/archive/archiver.h"
#include "cli/maintenance/etcd_contents.h"
#include "cli/maintenance/retention.h"
#include "cli/maintenance/stream/send_stream.h"
#include "cli/maintenance/subcommands.h"
#include "cli/maintenance/verify.h"
#include "cli/printing.h"
#include "config/config.h"
#include "node/folder/data_folder.h"
#include "storage/store/store_folder.h"

namespace kvorum::maintenance {
namespace {

namespace fs = std::filesystem;

// A little longer than the node waits for its disk.
constexpr std::chrono::minutes kBackupPatience{61};
// Doubles with each failure, up to --every.
constexpr cli::Millis kFirstRetry{1000};
constexpr cli::Millis kBasePeriod = std::chrono::hours(24);

struct BackupPlan {
  cli::Millis every{0};
  uint64_t keep = 0;
  std::string name = "auto";
  std::string dir;
  bool operator==(const BackupPlan&) const = default;
};

class BackupSchedule {
 public:
  BackupSchedule(BackupPlan plan, bool allow_stale, client::Remote& client)
      : plan_(std::move(plan)), allow_stale_(allow_stale), client_(client) {}

  int run() {
    cli::Millis retry = kFirstRetry;
    while (!stopping_) {
      const cli::Deadline next = cli::now() + plan_.every;
      const Status taken = take_one();
      // The node may restart before the next backup.
      client_.disconnect();
      if (!taken) cli::report(taken.error().message);
      if (plan_.every.count() == 0 || misconfigured_) return taken ? 0 : 1;
      retry = std::min(retry, plan_.every);
      const cli::Deadline until = taken ? next : cli::now() + retry;
      retry = taken ? kFirstRetry : 2 * retry;
      do {
        wait(until);
      } while (!stopping_ && cli::now() < until);
    }
    return 0;
  }

 private:
  // Ends early with a signal, or with input from the node.
  void wait(cli::Deadline until) {
    if (!stopping_) cli::wait_readable({signals_.fd(), client_.fd()}, until);
    while (const auto signal = signals_.next()) stopping_ |= cli::asks_to_stop(*signal);
  }

  Status failed(const client::Error& error) {
    const bool elsewhere = error.kind == client::ErrorKind::kOutsideBackupFolder;
    misconfigured_ = elsewhere || error.lacks_access();
    may_lack_writes_ = error.kind == client::ErrorKind::kUnavailable;
    if (elsewhere)
      return fail("the node uses another folder: pass it with --dir ({})", error.message);
    return fail("{}{}", error.is_reply() ? "the node refused: " : "", error.message);
  }

  Status read_option(const std::string& name, std::string& value) {
    const auto reply = client_.call({"CONFIG", "GET", name});
    if (!reply) return failed(reply.error());
    if (reply->elements.size() != 2) return fail("the server has no option {}", name);
    value = reply->elements[1].text;
    return ok();
  }

  Result<fs::path> next_folder() {
    Config config;
    config.node.backup_dir = plan_.dir;
    if (plan_.dir.empty()) {
      Status read = read_option("node.backup_dir", config.node.backup_dir);
      if (read) read = read_option("dir", config.node.data_dir);
      if (!read) return tl::unexpected(read.error());
    }
    std::string time = utc_text(SystemClock().wall_ms());
    std::erase(time, ':');
    return fs::path(backup_folder_of(config)) /
           fmt::format("{}-{}-{}", plan_.name, time, server::random_hex(8));
  }

  // Given a whole path, the node confirms that it means the same folder. With --dir it may know the
  // folder by another path, for example in a container.
  Status request(const fs::path& folder, bool stale) {
    cli::Request words = {"RAFT", "BACKUP", plan_.dir.empty() ? folder : folder.filename()};
    if (stale) words.emplace_back("STALE");
    auto sent = client_.connect();
    if (sent) sent = client_.send(words);
    if (!sent) return failed(sent.error());
    for (const cli::Deadline end = cli::now() + kBackupPatience; cli::now() < end; wait(end)) {
      const auto reply = client_.receive(cli::now());
      if (!reply) return tl::unexpected(reply.error());
      if (const auto& value = *reply) {
        return value->is_error() ? failed(client::classify(value->text)) : ok();
      }
      if (stopping_) break;
    }
    return fail("stopped waiting for {}: remove it if the node still writes it", folder.string());
  }

  Result<replica::Backup> create_verified(const fs::path& folder, bool stale) {
    if (Status written = request(folder, stale); !written) return tl::unexpected(written.error());
    // More attempts would fill the node's disk with backups that nobody removes.
    if (::access(folder.c_str(), R_OK | W_OK | X_OK) != 0) {
      misconfigured_ = true;
      return fail(
          "the node wrote a backup, but {} is not accessible: run this on the node's machine, "
          "as its user, and check --dir",
          folder.string());
    }
    Result<replica::Backup> backup = replica::read_backup(folder);
    if (!backup) return backup;
    const VerifiedStore store = verify_backup(*backup);
    if (!store) return tl::unexpected(store.error());
    (void)cli::print_line(fmt::format("verified {}: {} keys{}", folder.string(), backup->keys,
                                      and_etcd_state((*store)->view())));
    return backup;
  }

  Status take_one() {
    Result<fs::path> folder = next_folder();
    if (!folder) return tl::unexpected(folder.error());
    Result<replica::Backup> backup = create_verified(*folder, false);
    if (!backup && allow_stale_ && may_lack_writes_)
      backup = create_verified(*folder += "-stale", true);
    if (!backup) {
      std::error_code ignored;
      fs::remove_all(*folder, ignored);
      return tl::unexpected(backup.error());
    }
    if (backup->stale == true) {
      cli::report(fmt::format("{}. --keep neither counts nor removes it", replica::kStaleBackup));
      return ok();
    }
    const bool is_complete = backup->stale.has_value();
    if (!is_complete) {
      cli::report(
          "the node's version can't confirm that the backup has every acknowledged write, so no "
          "older backup is removed: upgrade the node");
    }
    Status added =
        add_to_series(*folder, {plan_.name, backup->cluster}, is_complete ? plan_.keep : 0);
    if (added || plan_.every.count() == 0) return added;
    // The backup is good, so the next one is not due any earlier.
    cli::report(added.error().message);
    return ok();
  }

  const BackupPlan plan_;
  const bool allow_stale_;
  client::Remote& client_;
  cli::Signals signals_;
  bool stopping_ = false;
  bool misconfigured_ = false;    // trying again would not help
  bool may_lack_writes_ = false;  // that is why the node has refused
};

}  // namespace

int run_backup(const cli::Arguments& arguments) {
  cli::Flags flags("backup",
                   "Takes a backup and verifies it. Run it on the node's machine, as the node's "
                   "user. With --stdout or --archive it runs on any machine. An archive also "
                   "contains the log, so you can restore any point in time.");
  BackupPlan plan;
  cli::ClientOptions options;
  flags.add("--every", &plan.every, "Repeat at this interval instead of exiting");
  flags.add("--keep", &plan.keep, "Number of backups to keep; 0 keeps all");
  flags.add("--name", &plan.name,
            "Prefix of the backups' names; --keep counts each prefix separately");
  flags.add("--dir", &plan.dir, "Path of the node's backup folder; by default the node is asked");
  std::string archive;
  flags.add("--archive", &archive,
            "Keep running, and write the log and the backups to this folder instead of the node's; "
            "--every is 24h by default, and --nodes should name all nodes");
  bool streams = false;
  flags.add("--stdout", &streams,
            "Write one backup to standard output, for 'kvorum restore -'; it comes from the first "
            "of --nodes that is up to date");
  bool allow_stale = false;
  flags.add("--allow-stale", &allow_stale,
            "If the node can't confirm that it has every acknowledged write, back up what it has; "
            "--keep ignores such a backup");
  options.add_to(flags);
  if (const std::optional<int> status = flags.parse(arguments)) return *status;
  if (!is_backup_name(plan.name)) {
    return flags.refuse(fmt::format("--name must consist of {}", kBackupNameIs));
  }
  if (streams && (!archive.empty() || plan != BackupPlan())) {
    return flags.refuse(
        "--stdout writes one backup: omit --archive, --every, --keep, --name and --dir");
  }
  if (streams && ::isatty(STDOUT_FILENO) != 0) {
    return flags.refuse("standard output is a terminal: redirect it to a file or a program");
  }
  const bool names_several = options.nodes.find(',') != std::string::npos;
  if (allow_stale && (names_several || !archive.empty() || plan.every.count() != 0)) {
    return flags.refuse(
        "--allow-stale takes one backup of one node: omit --every and --archive, and name only "
        "that node in --nodes");
  }
  if (!streams && archive.empty() && names_several) {
    return flags.refuse("--nodes must name only the local node");
  }
  Result<client::Remote> client = options.make_client();
  if (!client) return flags.refuse(client.error().message);
  std::signal(SIGPIPE, SIG_IGN);
  // A write beyond `ulimit -f` then fails like one on a full disk.
  std::signal(SIGXFSZ, SIG_IGN);
  if (streams) return cli::reported_exit_status(send_stream(options, allow_stale));
  if (archive.empty()) return BackupSchedule(std::move(plan), allow_stale, *client).run();
  if (plan.every.count() == 0) plan.every = kBasePeriod;
  return cli::reported_exit_status(archive::run_archiver(
      {storage::without_trailing_slash(archive), plan.name, plan.every, plan.keep}, options));
}

}  // namespace kvorum::maintenance
