#include "cli/maintenance/stream/send_stream.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <thread>

#include "cli/maintenance/archive/node_link.h"
#include "cli/subcommands.h"
#include "net/fd.h"
#include "replica/backup_stream.h"

namespace kvorum::maintenance {
namespace {

using archive::NodeLink;

constexpr cli::Millis kStreamPoll{10};
constexpr cli::Millis kHoldPeriod{1000};
// Longer than an election.
constexpr cli::Millis kCatchUpMax{5000};
constexpr cli::Millis kSourceSilenceMax = std::chrono::minutes(1);
constexpr cli::Millis kOutputStallMax = std::chrono::minutes(15);
// For the end of another transfer, and for the scrub.
constexpr cli::Millis kSourceWaitMax = std::chrono::hours(6);

tl::unexpected<Error> output_failure() {
  return fail("can't write to standard output: {}", net::errno_text(errno));
}

Status write_output(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = ::write(STDOUT_FILENO, bytes.data(), bytes.size());
    if (count >= 0) {
      bytes.remove_prefix(static_cast<size_t>(count));
    } else if (errno == EAGAIN) {
      pollfd writable{STDOUT_FILENO, POLLOUT, 0};
      ::poll(&writable, 1, -1);
    } else if (errno != EINTR) {
      return output_failure();
    }
  }
  return ok();
}

// Pipes and sockets can't be synced.
Status sync_output() {
  return ::fdatasync(STDOUT_FILENO) == 0 || errno == EINVAL ? ok() : output_failure();
}

// A node closes a checkpoint that is not read for a few seconds, and an upload may pause for
// longer. So a thread holds the checkpoint over a second connection.
class StreamTransfer {
 public:
  StreamTransfer(NodeLink& node, NodeLink& second, const archive::OpenBase& base)
      : node_(node),
        base_(base),
        holder_([this, &second](const std::stop_token& stop) { hold(second, stop); }) {}

  Status run() {
    const Result<uint64_t> scrub = node_.request_scrub(base_.backup.cluster, patient_);
    if (!scrub) return tl::unexpected(scrub.error());
    Status sent = stream_.begin(base_.backup);
    for (size_t file = 0; sent && file < base_.backup.files.size(); ++file) sent = send_file(file);
    if (sent) sent = sync_output();
    if (sent) sent = await_scrub(*scrub);
    // A scrub only covers the checkpoints that are still open.
    if (sent) sent = node_.hold_base(base_, patient_);
    if (sent) sent = stream_.finish();
    return sent ? sync_output() : sent;
  }

 private:
  void hold(NodeLink& link, const std::stop_token& stop) const {
    for (cli::Deadline held = cli::now(); !stop.stop_requested();) {
      std::this_thread::sleep_for(kStreamPoll);
      if (cli::now() - held < kHoldPeriod || idle_time() > kOutputStallMax) continue;
      // If the checkpoint is lost, the main thread's next request fails too.
      (void)link.hold_base(base_, [&stop] { return !stop.stop_requested(); });
      held = cli::now();
    }
  }

  Monotonic idle_time() const { return cli::now() - progress_at_.load(); }
  void note_progress() { progress_at_.store(cli::now()); }

  Status send_file(size_t file) {
    const storage::CopiedFile& listed = base_.backup.files[file];
    for (uint64_t offset = 0; offset < listed.bytes;) {
      note_progress();
      const Result<std::string> bytes = node_.read_base(base_.handle, file, offset, patient_);
      if (!bytes) return tl::unexpected(bytes.error());
      offset += bytes->size();
      if (offset > listed.bytes) return fail("the node has sent too much of {}", listed.name);
      if (Status sent = stream_.append(*bytes); !sent) return sent;
    }
    return ok();
  }

  Status await_scrub(uint64_t scrub) {
    for (const cli::Deadline end = cli::now() + kSourceWaitMax; cli::now() < end;) {
      note_progress();
      const Result<archive::StoreReport> store = node_.store_report(scrub, patient_);
      if (!store) return tl::unexpected(store.error());
      if (store->damaged) return fail("{} has a damaged store: ask another node", node_.address());
      if (store->scrub_ended && store->inconclusive) break;
      if (store->scrub_ended) return ok();
      std::this_thread::sleep_for(kStreamPoll);
    }
    return fail("{} could not verify its store: see its log, or ask another node", node_.address());
  }

  NodeLink& node_;
  const archive::OpenBase& base_;
  replica::BackupStreamWriter stream_{write_output};
  std::atomic<cli::Deadline> progress_at_{cli::now()};
  const NodeLink::Patient patient_ = [this] { return idle_time() < kSourceSilenceMax; };
  std::jthread holder_;
};

Result<archive::StoreReport> intact_store(NodeLink& node, cli::Millis timeout) {
  auto store = node.store_report(0, [end = cli::now() + timeout] { return cli::now() < end; });
  if (!store || !store->damaged) return store;
  return fail("{} has a damaged store: ask another node", node.address());
}

// For a node that does not wait for the acknowledged writes before it opens a checkpoint.
Status await_all_writes(NodeLink& node, cli::Millis timeout) {
  for (const cli::Deadline began = cli::now();; std::this_thread::sleep_for(kStreamPoll)) {
    const Monotonic waited = cli::now() - began;
    const auto store = intact_store(node, timeout);
    if (!store) return tl::unexpected(store.error());
    if (store->staleness && *store->staleness <= waited) return ok();
    if (waited > kCatchUpMax) break;
  }
  return fail("{} is not up to date with a majority: to back up its old data, pass --allow-stale",
              node.address());
}

bool is_busy(const Error& error) {
  return error.message.ends_with(replica::kSendsAnotherBackup);
}

Result<archive::OpenBase> open_checkpoint(NodeLink& node, cli::Millis timeout, bool allow_stale) {
  const auto store = intact_store(node, timeout);
  if (!store) return tl::unexpected(store.error());
  const auto open = [&](bool stale) {
    return node.open_base(
        store->cluster, raft::Index(), [] { return true; }, stale);
  };
  const Status ready = store->base_has_all_writes ? ok() : await_all_writes(node, timeout);
  Result<archive::OpenBase> base = ready.and_then([&] { return open(false); });
  const bool stale = !base && allow_stale && !is_busy(base.error());
  if (stale) base = open(store->base_has_all_writes);
  if (base) base->backup.stale = stale;
  return base;
}

struct StreamSource {
  size_t node = 0;
  archive::OpenBase base;
};

Result<StreamSource> open_source(std::vector<NodeLink>& nodes, cli::Millis timeout,
                                 bool allow_stale) {
  const cli::Deadline end = cli::now() + kSourceWaitMax;
  for (bool first = true;; first = false) {
    std::string errors;
    bool busy = false;
    for (size_t node = 0; node < nodes.size(); ++node) {
      Result<archive::OpenBase> base = open_checkpoint(nodes[node], timeout, allow_stale);
      if (base) return StreamSource{node, std::move(*base)};
      busy |= is_busy(base.error());
      errors.append(errors.empty() ? "" : "; ").append(base.error().message);
    }
    if (!busy || cli::now() > end) return fail("no backup was taken: {}", errors);
    if (first) cli::report("waiting for a node: " + errors);
    std::this_thread::sleep_for(kHoldPeriod);
  }
}

}  // namespace

Status send_stream(const cli::ClientOptions& options, bool allow_stale) {
  // A socket would take the number of a closed output.
  if (::fcntl(STDOUT_FILENO, F_GETFL) < 0) return output_failure();
  // With a larger pipe, its reader has work while we wait for the node.
  constexpr int kPipeBytes = 1 << 20;
  (void)::fcntl(STDOUT_FILENO, F_SETPIPE_SZ, kPipeBytes);
  Result<std::vector<NodeLink>> nodes = NodeLink::to_each(options);
  if (!nodes) return tl::unexpected(nodes.error());
  Result<std::vector<NodeLink>> holders = NodeLink::to_each(options);
  if (!holders) return tl::unexpected(holders.error());
  const Result<StreamSource> source = open_source(*nodes, options.timeout, allow_stale);
  if (!source) return tl::unexpected(source.error());
  NodeLink& node = (*nodes)[source->node];
  const Status sent = StreamTransfer(node, (*holders)[source->node], source->base).run();
  node.close_base(source->base.handle);
  if (!sent) return fail("the backup has failed, so discard its output: {}", sent.error().message);
  cli::report(
      fmt::format("verified the backup of {}: {} keys", node.address(), source->base.backup.keys));
  if (source->base.backup.stale == true) cli::report(replica::kStaleBackup);
  return ok();
}

}  // namespace kvorum::maintenance
