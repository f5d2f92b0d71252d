#include "server/writes/write_batcher.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "replica/raft_stage.h"

namespace kvorum::server {

namespace {

// With the values that it handles, a batch of this size takes a few milliseconds at most.
constexpr uint64_t kBriefBytesMax = 256 << 10;

// How many times the usual size a batch with this write may have. A chain ends with its batch, and
// its connection then waits. In a deep pipeline, earlier batches keep the disk busy meanwhile.
size_t size_factor_of(const WriteTarget& target, bool groups_commits) {
  constexpr size_t kOfChain = 8;
  constexpr size_t kOfPipelineMax = 4;
  if (target.chained) return kOfChain;
  if (groups_commits) return kOfPipelineMax;
  return std::clamp<size_t>(target.depth / replica::kEntryWritesMax, 1, kOfPipelineMax);
}

// Cuts the replies of a batch, to its items or to its riders, into those of each.
template <class Replies>
class ReplyCursor {
 public:
  explicit ReplyCursor(const Replies& replies) : replies_(replies) {}

  // Fills in the next reply, which ends at `end`. Returns the number of its first element.
  size_t next(size_t end, WriteReply& reply) {
    reply.bytes = std::string_view(replies_.bytes).substr(begin_, end - begin_);
    const bool has_scripts =
        script_ < replies_.scripts.size() && replies_.scripts[script_].first == number_;
    reply.scripts = has_scripts ? &replies_.scripts[script_++].second : nullptr;
    const size_t first_element = element_;
    const std::vector<size_t>& ends = replies_.element_ends;
    reply.element_ends.clear();
    for (; element_ < ends.size() && ends[element_] <= end; ++element_) {
      reply.element_ends.push_back(ends[element_] - begin_);
    }
    begin_ = end;
    ++number_;
    return first_element;
  }

 private:
  const Replies& replies_;
  size_t number_ = 0;
  size_t begin_ = 0;
  size_t element_ = 0;
  size_t script_ = 0;
};

// Or it depends on one.
bool waits_for_pop(const WriteTarget& target) {
  if (target.chained) return true;
  if (target.silent || target.blocked != 0) return false;
  return target.pops || (target.spec != nullptr && is_pop(*target.spec));
}

}  // namespace

WriteBatcher::WriteBatcher(uint32_t loop, replica::RaftStage& raft, size_t entry_bytes_max,
                           size_t in_flight_bytes_max, uint64_t value_bytes_max)
    : loop_(loop),
      raft_(raft),
      clock_(raft.clock()),
      entry_bytes_max_(entry_bytes_max),
      in_flight_bytes_max_(in_flight_bytes_max),
      value_bytes_max_(value_bytes_max),
      building_(value_bytes_max) {}

void WriteBatcher::set_value_bytes_max(uint64_t bytes) {
  if (bytes == value_bytes_max_) return;
  flush();
  value_bytes_max_ = bytes;
  building_ = command::BatchBuilder(bytes);
}

void WriteBatcher::set_users_version(std::optional<uint64_t> version) {
  if (version == users_version_) return;
  flush();
  users_version_ = version;
}

void WriteBatcher::mark(const WriteTarget& target) {
  if (target.chained) building_.chain(target.session_id);
  building_.set_users_version(users_version_);
  building_.name_caller(std::exchange(caller_, command::acl::kNodeAsCaller));
}

// The builder keeps its memory for the next batch, unless this one is large.
std::string WriteBatcher::take_batch() {
  building_.set_work_limits(work_limits_);
  if (building_.bytes() < replica::kLargeEntryBytes) return building_.take();
  return std::exchange(building_, command::BatchBuilder(value_bytes_max_)).take();
}

void WriteBatcher::add(const WriteTarget& target, resp::Protocol protocol, command::Args args,
                       uint64_t handled_bytes) {
  mark(target);
  building_.add(args);
  note(target, protocol, handled_bytes);
}

void WriteBatcher::add_transaction(const WriteTarget& target, resp::Protocol protocol,
                                   std::span<const command::Watched> watches,
                                   std::span<const std::vector<std::string>> commands,
                                   std::vector<resp::Protocol> protocols, uint64_t handled_bytes) {
  mark(target);
  building_.add_transaction(watches, commands);
  if (!protocols.empty()) command_protocols_.emplace(targets_.size(), std::move(protocols));
  note(target, protocol, handled_bytes);
}

command::Riders& WriteBatcher::add_rider(const WriteTarget& target, command::Rider rider) {
  if (riders_ == nullptr) {
    riders_ = std::make_shared<command::Riders>();
    riders_->work_limits = work_limits_;
    riders_->reply_bytes_max = reply_bytes_max_ / 2;
    rider_targets_.reserve(targets_.capacity());
  }
  rider.before_item = targets_.size();
  riders_->add(std::move(rider));
  rider_targets_.push_back(target);
  riding_building_ += target.riding_bytes;
  return *riders_;
}

void WriteBatcher::note(const WriteTarget& target, resp::Protocol protocol,
                        uint64_t handled_bytes) {
  targets_.push_back(target);
  if (!target.own) group_.add(target.session_id, 1);
  protocols_.push_back(protocol);
  any_resp3_ |= protocol == resp::Protocol::kResp3;
  handled_building_ += handled_bytes;
  size_factor_ = std::max(size_factor_, size_factor_of(target, group_.has_slow_disk()));
  const bool full = building_.bytes() >= size_factor_ * entry_bytes_max_ ||
                    targets_.size() >= size_factor_ * replica::kEntryWritesMax;
  if (full || handled_building_ >= kHandledBytesMax) flush();
}

Monotonic WriteBatcher::finish_turn(bool leads) {
  group_.set_sync(raft_.sync_time());
  const bool commits_at_once = leads && !group_.has_slow_disk();
  if (!targets_.empty() && !timing_.is_due(targets_.size(), !sent_.empty(), commits_at_once)) {
    return Monotonic(0);
  }
  if (group_.has_slow_disk()) {
    const std::optional<Monotonic> until = group_.decide(sent_.empty(), clock_.monotonic());
    // The wait for clients is too short for a timer.
    if (until) return sent_.empty() ? Monotonic(0) : *until;
  }
  flush();
  return Monotonic::max();
}

void WriteBatcher::flush() {
  if (building_.empty() && riders_ == nullptr) return;
  timing_.sent(targets_.size());
  replica::BatchOrigin origin{
      loop_, first_sent_ + sent_.size(), {}, std::exchange(command_protocols_, {})};
  origin.script_arguments = std::exchange(script_arguments_, false);
  origin.reply_bytes_max = reply_bytes_max_;
  if (any_resp3_) origin.protocols = protocols_;
  std::string data = take_batch();
  origin.brief = data.size() + handled_building_ + riding_building_ <= kBriefBytesMax &&
                 std::ranges::all_of(targets_, &WriteTarget::brief) &&
                 std::ranges::all_of(rider_targets_, &WriteTarget::brief);
  in_flight_bytes_ += data.size();
  handled_in_flight_ += handled_building_;
  sent_.push_back(
      {std::exchange(targets_, {}), data.size(), std::exchange(handled_building_, 0), false, {}});
  targets_.reserve(sent_.back().targets.size());
  sent_.back().sent_at = clock_.monotonic();
  group_.note_sent(sent_.back().sent_at);
  sent_.back().riders = origin.riders = std::exchange(riders_, nullptr);
  sent_.back().rider_targets = std::exchange(rider_targets_, {});
  riding_in_flight_ += riding_building_;
  sent_.back().riding_bytes = std::exchange(riding_building_, 0);
  size_factor_ = 1;
  protocols_.clear();
  any_resp3_ = false;
  raft_.post(replica::RaftStage::Propose{std::move(origin), std::move(data)});
}

void WriteBatcher::withdraw(WriteReference write, std::function<void()> unsent) {
  if (write.batch == next().batch) flush();
  raft_.post(replica::RaftStage::Withdraw{loop_, write.batch, {write.item}, std::move(unsent)});
}

void WriteBatcher::withdraw_pops(uint64_t session_id) {
  const auto is_own_pop = [session_id](const WriteTarget& target) {
    return target.session_id == session_id && waits_for_pop(target);
  };
  if (std::ranges::any_of(targets_, is_own_pop)) flush();
  for (size_t i = 0; i < sent_.size(); ++i) {
    replica::RaftStage::Withdraw pops{loop_, first_sent_ + i, {}, {}};
    for (size_t item = 0; item < sent_[i].targets.size(); ++item) {
      if (is_own_pop(sent_[i].targets[item])) pops.items.insert(pops.items.end(), item);
    }
    if (!pops.items.empty()) raft_.post(std::move(pops));
  }
}

const WriteTarget& WriteBatcher::target(uint64_t batch, size_t item) const {
  CHECK(batch >= first_sent_ && batch - first_sent_ < sent_.size(), "batch {} is not under way",
        batch);
  return sent_[batch - first_sent_].targets.at(item);
}

void WriteBatcher::for_each_in_flight(
    const FunctionRef<void(const WriteTarget&, WriteReference)>& visit) const {
  for (size_t i = 0; i < sent_.size(); ++i) {
    const std::vector<WriteTarget>& targets = sent_[i].targets;
    for (size_t item = 0; item < targets.size(); ++item) {
      visit(targets[item], {first_sent_ + i, item});
    }
  }
}

void WriteBatcher::complete(replica::BatchOutcome outcome, const Deliver& deliver) {
  CHECK(outcome.batch >= first_sent_ && outcome.batch - first_sent_ < sent_.size(),
        "outcome of batch {}, which is not under way", outcome.batch);
  SentBatch& batch = sent_[outcome.batch - first_sent_];
  CHECK(!batch.answered, "batch {} has two outcomes", outcome.batch);
  batch.answered = true;
  batch.outcome = std::move(outcome);
  while (!sent_.empty() && sent_.front().answered) {
    const auto done = std::make_shared<SentBatch>(std::move(sent_.front()));
    sent_.pop_front();
    ++first_sent_;
    in_flight_bytes_ -= done->bytes;
    handled_in_flight_ -= done->handled_bytes;
    riding_in_flight_ -= done->riding_bytes;
    last_failed_ = !done->outcome.error.empty();
    deliver_all(done, deliver);
  }
}

void WriteBatcher::deliver_all(const std::shared_ptr<SentBatch>& batch, const Deliver& deliver) {
  replica::BatchOutcome& outcome = batch->outcome;
  const command::ReplyBuffer& replies = outcome.replies;
  const size_t items = batch->targets.size();
  const size_t riders = batch->rider_targets.size();
  WriteReply write;
  write.owner = batch;
  write.failed = !outcome.error.empty();
  write.timed_out = outcome.timed_out;
  if (write.failed) {
    outcome.error = "-" + outcome.error + "\r\n";
    write.bytes = outcome.error;
  }
  CHECK(write.failed || (replies.items() == items && replies.ridden.replies.size() == riders),
        "the replies do not match {} writes and {} riders", items, riders);
  WriteReply read = write;
  read.riders = batch->riders.get();
  read.unexecuted_at = outcome.unexecuted_at;

  ReplyCursor of_items(replies);
  ReplyCursor of_riders(replies.ridden);
  for (size_t item = 0; item <= items; ++item) {
    for (; read.rider < riders && (*read.riders)[read.rider].before_item == item; ++read.rider) {
      if (!read.failed) {
        const command::RiderReplies::Reply& ridden = replies.ridden.replies[read.rider];
        of_riders.next(ridden.end, read);
        read.element_changes.assign(read.element_ends.size(), 0);
        read.reached = {ridden.revision};
        read.hits = ridden.hits;
        read.misses = ridden.misses;
        read.elapsed = ridden.elapsed;
      }
      deliver(batch->rider_targets[read.rider], read);
    }
    if (item == items) break;
    write.write = {outcome.batch, item};
    if (!write.failed) {
      const size_t first = of_items.next(replies.ends[item], write);
      write.buffer = &replies.bytes;
      const auto changes =
          std::span(replies.element_changes).subspan(first, write.element_ends.size());
      write.element_changes.assign(changes.begin(), changes.end());
      if (write.bytes.empty()) write.bytes = kWithdrawnReply;
      if (!replies.reached.empty()) write.reached = replies.reached[item];
      if (!outcome.elapsed.empty()) write.elapsed = outcome.elapsed[item];
    }
    deliver(batch->targets[item], write);
  }
}

}  // namespace kvorum::server
