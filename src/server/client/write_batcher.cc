#include "server/client/write_batcher.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/feature_level.h"
#include "config/write_limits.h"
#include "replica/raft_stage.h"

namespace kvorum::server {

namespace {

// A batch that keeps growing is sent after this many turns.
constexpr int kKeptTurnsMax = 8;
// With the values that it handles, a batch of this size takes a few milliseconds at most.
constexpr uint64_t kBriefBytesMax = 256 << 10;

bool waits_for_pop(const WriteTarget& target) {
  if (target.silent || target.blocked != 0) return false;
  return target.pops || (target.spec != nullptr && is_pop(*target.spec));
}

}  // namespace

std::string_view length_refusal(size_t bytes, const Config& config, uint32_t level) {
  if (level >= kAnySize) return bytes > kWriteBytesMax ? kTooLongToWrite : std::string_view();
  return bytes > write_limits_of(config, level).command_bytes ? kTooLongForLevel
                                                              : std::string_view();
}

WriteBatcher::WriteBatcher(uint32_t loop, replica::RaftStage& raft, size_t entry_bytes_max,
                           size_t in_flight_bytes_max, uint64_t value_bytes_max)
    : loop_(loop),
      raft_(raft),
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

// The builder keeps its memory for the next batch, unless this one is large.
std::string WriteBatcher::take_batch() {
  building_.set_work_limits(work_limits_);
  if (building_.bytes() < replica::kLargeEntryBytes) return building_.take();
  return std::exchange(building_, command::BatchBuilder(value_bytes_max_)).take();
}

void WriteBatcher::add(const WriteTarget& target, resp::Protocol protocol, command::Args args,
                       uint64_t handled_bytes) {
  building_.add(args);
  note(target, protocol, handled_bytes);
}

void WriteBatcher::add_transaction(const WriteTarget& target, resp::Protocol protocol,
                                   std::span<const command::Watched> watches,
                                   std::span<const std::vector<std::string>> commands,
                                   std::vector<resp::Protocol> protocols, uint64_t handled_bytes) {
  building_.add_transaction(watches, commands);
  if (!protocols.empty()) command_protocols_.emplace(targets_.size(), std::move(protocols));
  note(target, protocol, handled_bytes);
}

void WriteBatcher::note(const WriteTarget& target, resp::Protocol protocol,
                        uint64_t handled_bytes) {
  targets_.push_back(target);
  protocols_.push_back(protocol);
  any_resp3_ |= protocol == resp::Protocol::kResp3;
  handled_building_ += handled_bytes;
  const bool full =
      building_.bytes() >= entry_bytes_max_ || targets_.size() >= replica::kEntryWritesMax;
  if (full || handled_building_ >= kHandledBytesMax) flush();
}

bool WriteBatcher::finish_turn() {
  const size_t writes = targets_.size();
  const bool grew = writes > std::exchange(kept_writes_, writes);
  if (grew && ++kept_turns_ < kKeptTurnsMax) return false;
  kept_writes_ = 0;
  kept_turns_ = 0;
  flush();
  return true;
}

void WriteBatcher::flush() {
  if (building_.empty()) return;
  replica::BatchOrigin origin{
      loop_, first_sent_ + sent_.size(), {}, std::exchange(command_protocols_, {})};
  origin.script_arguments = std::exchange(script_arguments_, false);
  origin.reply_bytes_max = reply_bytes_max_;
  if (any_resp3_) origin.protocols = protocols_;
  std::string data = take_batch();
  origin.brief = data.size() + handled_building_ <= kBriefBytesMax &&
                 std::ranges::all_of(targets_, &WriteTarget::brief);
  in_flight_bytes_ += data.size();
  handled_in_flight_ += handled_building_;
  sent_.push_back(
      {std::exchange(targets_, {}), data.size(), std::exchange(handled_building_, 0), false, {}});
  targets_.reserve(sent_.back().targets.size());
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

void WriteBatcher::complete(replica::BatchOutcome outcome, const Deliver& deliver) {
  CHECK(outcome.batch >= first_sent_ && outcome.batch - first_sent_ < sent_.size(),
        "outcome of batch {}, which is not under way", outcome.batch);
  SentBatch& batch = sent_[outcome.batch - first_sent_];
  CHECK(!batch.answered, "batch {} has two outcomes", outcome.batch);
  batch.answered = true;
  batch.outcome = std::move(outcome);
  while (!sent_.empty() && sent_.front().answered) {
    SentBatch done = std::move(sent_.front());
    sent_.pop_front();
    ++first_sent_;
    in_flight_bytes_ -= done.bytes;
    handled_in_flight_ -= done.handled_bytes;
    last_failed_ = !done.outcome.error.empty();
    deliver_all(done, deliver);
  }
}

void WriteBatcher::deliver_all(const SentBatch& batch, const Deliver& deliver) {
  const replica::BatchOutcome& outcome = batch.outcome;
  if (!outcome.error.empty()) {
    std::string text = "-" + outcome.error + "\r\n";
    for (size_t i = 0; i < batch.targets.size(); ++i) {
      WriteReply reply;
      reply.bytes = text;
      reply.failed = true;
      reply.write = {outcome.batch, i};
      deliver(batch.targets[i], reply);
    }
    return;
  }
  const command::ReplyBuffer& replies = outcome.replies;
  CHECK(replies.ends.size() == batch.targets.size(), "{} replies for {} writes",
        replies.ends.size(), batch.targets.size());
  Monotonic share = outcome.elapsed / std::max<size_t>(batch.targets.size(), 1);
  size_t begin = 0;
  size_t element = 0;
  auto script = replies.scripts.begin();
  for (size_t i = 0; i < batch.targets.size(); ++i) {
    size_t end = replies.ends[i];
    WriteReply reply;
    reply.bytes = std::string_view(replies.bytes).substr(begin, end - begin);
    if (reply.bytes.empty()) reply.bytes = kWithdrawnReply;
    reply.elapsed = share;
    reply.write = {outcome.batch, i};
    if (!replies.reached.empty()) reply.reached = replies.reached[i];
    if (script != replies.scripts.end() && script->first == i) reply.scripts = &script++->second;
    for (; element < replies.element_ends.size() && replies.element_ends[element] <= end;
         ++element) {
      reply.element_ends.push_back(replies.element_ends[element] - begin);
      reply.element_changes.push_back(replies.element_changes[element]);
    }
    deliver(batch.targets[i], reply);
    begin = end;
  }
}

}  // namespace kvorum::server
