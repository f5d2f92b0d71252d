// Watch: the watches of one stream. Its requests take effect in their order.

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <unordered_map>

#include "frontend/etcd/stream.h"
#include "grpc/protobuf.h"

namespace kvorum::etcd {

namespace {

namespace watch_field = field::watch;

constexpr int64_t kNoWatch = -1;
// With this much unsent, the stream takes no more events.
constexpr uint64_t kEventBacklogBytesMax = 1 << 20;
// About what a watch takes here and in the feed, besides its keys.
constexpr size_t kWatchBytes = 512;
constexpr size_t kCompactedIdBytes = 48;
constexpr size_t kProgressRequestsMax = 1024;

class WatchStream final : public Stream, private Watcher {
 public:
  WatchStream(Context& context, grpc::Call& call, std::shared_ptr<Login> login)
      : Stream(context, call, std::move(login)),
        progress_due_(context.loop.now() + options().progress_interval) {
    check_access();
  }
  ~WatchStream() override { remove_all(); }

  void on_message(std::string_view message) override;
  // As in etcd, the watches go on.
  void on_input_end() override {}
  void on_drained() override;
  size_t held_bytes() const override {
    return held_bytes_ + compacted_.size() * kCompactedIdBytes + outbox_.held_bytes();
  }
  void tick(bool has_leader) override;
  void count_watches(Watches& all) const override {
    all.open += watches_.size();
    all.parked += parked_.size();
  }

 private:
  struct OwnWatch : Watch {
    int64_t start_revision = 0;
    bool wants_progress = false;
    bool has_had_events = false;  // since the last periodic progress
  };
  struct OpenRequest {
    WatchRequest request;  // without its range
    TopicKey topic = {};
    // A creation waits for the state of the node.
    QueryHandle query = {};
    Summary state = {};
    uint64_t checked_version = 0;
    bool is_denied = false;
  };

  bool takes_events(Watch& watch) override;
  void on_events(Watch& watch, const std::vector<EventMessage>& messages) override;
  void on_compacted(Watch& watch, int64_t floor) override;
  void on_failed(const grpc::Status& status) override { end(status); }
  bool on_progress() override;
  void end(grpc::Status status) override;

  const ServiceOptions& options() const { return context_.options; }
  Feed& feed() { return context_.feed; }
  static size_t bytes_of(const TopicKey& topic) {
    return kWatchBytes + 3 * (topic.key.size() + topic.end.size());
  }
  bool has_access() const { return checked_version_ == context_.backend.access_version(); }
  void check_access();
  void ask_for_state(OpenRequest& open, Lane lane);
  void run_requests();
  void create(OpenRequest& open);
  std::string_view refusal_of(const OpenRequest& open) const;
  void cancel(int64_t id);
  void remove(OwnWatch& watch);
  void remove_all();
  void send_compacted(int64_t id, int64_t floor);
  void send_periodic_progress();
  void resume_parked();
  std::string head(int64_t revision, int64_t id) const;

  std::deque<OpenRequest> open_;
  std::unordered_map<int64_t, OwnWatch> watches_;
  std::set<int64_t> compacted_;  // as in etcd, their ids are in use until they are cancelled
  int64_t next_id_ = 0;
  size_t held_bytes_ = 0;

  std::map<int64_t, Watch*> parked_;  // by id
  // The watch that lacked most when the stream had room again. Others cannot crowd it out.
  const Watch* first_served_ = nullptr;

  int64_t sent_revision_ = 0;  // of the newest event
  size_t progress_requests_ = 0;
  int64_t progress_min_ = 0;
  Monotonic progress_due_;

  std::optional<uint64_t> checked_version_;  // see Backend::access_version()
  QueryHandle access_query_;
};

std::string WatchStream::head(int64_t revision, int64_t id) const {
  std::string bytes = context_.head(revision);
  grpc::MessageWriter(bytes).number(watch_field::kId, id);
  return bytes;
}

// The feed may read everything, so each stream asks whether its own client still may.
void WatchStream::check_access() {
  if (access_query_ || has_access()) return;
  const auto done = [this, version = context_.backend.access_version()](const Reply& reply) {
    access_query_.reset();
    if (!reply) return end(status_of(reply.error()));
    checked_version_ = version;
    resume_parked();
    run_requests();
  };
  WatchedRanges watched;
  for (const auto& [id, watch] : watches_) watched.ranges.push_back(watch.topic->key.range());
  access_query_ = login_->link(Lane::kLocalReads).ask(kMayWatch, watched.encode(), done);
}

void WatchStream::on_message(std::string_view message) {
  if (outbox_.is_finished()) return;
  Checked<WatchRequest> request = decode<WatchRequest>(message);
  if (!request) return end(status_of(request.error()));
  const KeyRange range = std::exchange(request->range, {});
  OpenRequest& open = open_.emplace_back(OpenRequest{*request});
  if (request->kind == WatchRequest::Kind::kCreate) {
    open.topic = {std::string(range.key.empty() ? KeyRange::kNoEnd : range.key),
                  std::string(range.end),
                  request->no_put,
                  request->no_delete,
                  request->prev_kv,
                  request->fragment};
    // "From now" must not be before a write that another member has acknowledged.
    const bool asks_leader = request->start_revision == 0 && context_.backend.has_leader();
    ask_for_state(open, asks_leader ? Lane::kLinearizableReads : Lane::kLocalReads);
  }
  held_bytes_ += bytes_of(open.topic);
  run_requests();
}

void WatchStream::ask_for_state(OpenRequest& open, Lane lane) {
  const auto done = [this, &open, lane](const Reply& reply) {
    if (!reply && reply.error().is_temporary() && lane != Lane::kLocalReads) {
      return ask_for_state(open, Lane::kLocalReads);
    }
    open.query.reset();
    open.is_denied = !reply && reply.error().kind == client::ErrorKind::kDenied;
    if (!reply && !open.is_denied) return end(status_of(reply.error()));
    open.state = reply ? Summary::decode(*reply).value() : Summary{feed().head()};
    run_requests();
  };
  open.checked_version = context_.backend.access_version();
  open.query =
      login_->link(lane).ask(kMayWatch, WatchedRanges{{open.topic.range()}}.encode(), done);
}

void WatchStream::run_requests() {
  for (; !open_.empty() && !open_.front().query; open_.pop_front()) {
    OpenRequest& open = open_.front();
    held_bytes_ -= bytes_of(open.topic);
    if (open.request.kind == WatchRequest::Kind::kCreate) create(open);
    if (open.request.kind == WatchRequest::Kind::kCancel) cancel(open.request.id);
    if (open.request.kind == WatchRequest::Kind::kProgress) {
      progress_requests_ = std::min(progress_requests_ + 1, kProgressRequestsMax);
      progress_min_ = feed().head();
      on_progress();
    }
  }
  if (progress_requests_ > 0 && !on_progress()) feed().await_progress(*this);
  pace_input(open_.size());
}

std::string_view WatchStream::refusal_of(const OpenRequest& open) const {
  const KeyRange range = open.topic.range();
  const int64_t id = open.request.id;
  if (open.is_denied)
    return "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
  if (open.request.start_revision < 0) {
    return "etcdserver: mvcc: required revision has been compacted";
  }
  if (!range.contains(range.key)) return "mvcc: watcher range is empty";
  if (id != 0 && (watches_.contains(id) || compacted_.contains(id))) {
    return "mvcc: duplicate watch ID provided on the WatchStream";
  }
  return {};
}

void WatchStream::create(OpenRequest& open) {
  const WatchRequest& request = open.request;
  feed().note_revision(open.state.revision);
  const std::string_view refusal = refusal_of(open);
  int64_t id = refusal.empty() ? request.id : kNoWatch;
  if (id == 0) {
    do {
      id = next_id_++;
    } while (watches_.contains(id) || compacted_.contains(id));
  }
  std::string created = head(open.state.revision, id);
  grpc::MessageWriter(created)
      .flag(watch_field::kCreated, true)
      .flag(watch_field::kCanceled, !refusal.empty())
      .bytes(watch_field::kCancelReason, refusal);
  outbox_.send(std::move(created));
  if (!refusal.empty()) return;
  const int64_t start = request.start_revision;
  if (start != 0 && start < open.state.floor) return send_compacted(id, open.state.floor);
  // The stream's own check may be newer, but it has not covered this range.
  if (open.checked_version != context_.backend.access_version()) {
    checked_version_.reset();
    access_query_.reset();
  }
  OwnWatch& watch = watches_[id];
  watch.watcher = this;
  watch.id = id;
  watch.start_revision = start;
  watch.wants_progress = request.progress_notify;
  held_bytes_ += bytes_of(open.topic);
  feed().add(watch, std::move(open.topic), start != 0 ? start : open.state.revision + 1);
}

void WatchStream::cancel(int64_t id) {
  if (const auto found = watches_.find(id); found != watches_.end()) {
    remove(found->second);
  } else if (compacted_.erase(id) == 0) {
    return;
  }
  std::string canceled = head(feed().head(), id);
  grpc::MessageWriter(canceled).flag(watch_field::kCanceled, true);
  outbox_.send(std::move(canceled));
}

void WatchStream::remove(OwnWatch& watch) {
  held_bytes_ -= bytes_of(watch.topic->key);
  feed().remove(watch);
  parked_.erase(watch.id);
  if (first_served_ == &watch) first_served_ = nullptr;
  watches_.erase(int64_t{watch.id});
}

void WatchStream::remove_all() {
  while (!watches_.empty()) remove(watches_.begin()->second);
  feed().withdraw(*this);
}

void WatchStream::end(grpc::Status status) {
  remove_all();
  open_.clear();
  Stream::end(std::move(status));
}

void WatchStream::send_compacted(int64_t id, int64_t floor) {
  compacted_.insert(id);
  std::string canceled = head(0, id);
  grpc::MessageWriter(canceled)
      .flag(watch_field::kCanceled, true)
      .number(watch_field::kCompactRevision, floor);
  outbox_.send(std::move(canceled));
}

void WatchStream::on_compacted(Watch& watch, int64_t floor) {
  send_compacted(watch.id, floor);
  remove(static_cast<OwnWatch&>(watch));
}

bool WatchStream::takes_events(Watch& watch) {
  const bool is_first = first_served_ == &watch;
  if (is_first) first_served_ = nullptr;
  if (has_access() && (is_first || outbox_.backlog_bytes() < kEventBacklogBytesMax)) return true;
  parked_.emplace(watch.id, &watch);
  has_access() ? call_.want_drained() : check_access();
  return false;
}

void WatchStream::on_events(Watch& watch, const std::vector<EventMessage>& messages) {
  for (const EventMessage& message : messages) {
    std::string front = head(messages.back().revision, watch.id);
    grpc::MessageWriter(front).flag(watch_field::kFragment, &message != &messages.back());
    outbox_.send(std::move(front), message.events);
  }
  context_.counters->event_messages.fetch_add(messages.size(), std::memory_order_relaxed);
  sent_revision_ = std::max(sent_revision_, messages.back().revision);
  static_cast<OwnWatch&>(watch).has_had_events = true;
}

void WatchStream::on_drained() {
  outbox_.on_drained();
  if (outbox_.backlog_bytes() == 0) resume_parked();
  pace_input(open_.size());
}

void WatchStream::resume_parked() {
  if (parked_.empty()) return;
  const auto next_of = [](const auto& parked) { return parked.second->next(); };
  first_served_ = std::ranges::min_element(parked_, {}, next_of)->second;
  for (const auto& [id, watch] : std::exchange(parked_, {})) feed().resume(*watch);
}

// A client resumes all watches of the stream behind this revision. So each must have all events up
// to it, and none may have a later one. As in etcd, a watch that has not begun prevents an answer.
bool WatchStream::on_progress() {
  if (!has_access()) return false;
  const int64_t newest = feed().head();
  int64_t revision = newest;
  int64_t revision_min = std::max(progress_min_, sent_revision_);
  for (const auto& [id, watch] : watches_) {
    if (watch.start_revision > newest) progress_requests_ = 0;
    revision = std::min(revision, watch.next() - 1);
    revision_min = std::max(revision_min, watch.start_revision);
    if (revision < revision_min) return progress_requests_ == 0;
  }
  for (; progress_requests_ > 0; --progress_requests_) outbox_.send(head(revision, kNoWatch));
  return true;
}

void WatchStream::send_periodic_progress() {
  for (auto& [id, watch] : watches_) {
    if (!watch.wants_progress || std::exchange(watch.has_had_events, false)) continue;
    const int64_t revision = watch.next() - 1;
    if (revision >= watch.start_revision) outbox_.send(head(revision, id));
  }
}

void WatchStream::tick(bool has_leader) {
  Stream::tick(has_leader);
  if (outbox_.is_finished()) return;
  check_access();
  if (context_.loop.now() < progress_due_) return;
  progress_due_ = context_.loop.now() + options().progress_interval;
  if (has_access() && outbox_.backlog_bytes() < kEventBacklogBytesMax) send_periodic_progress();
}

}  // namespace

std::shared_ptr<grpc::CallHandler> make_watch_stream(Context& context, grpc::Call& call,
                                                     std::shared_ptr<Login> login) {
  return std::make_shared<WatchStream>(context, call, std::move(login));
}

}  // namespace kvorum::etcd
