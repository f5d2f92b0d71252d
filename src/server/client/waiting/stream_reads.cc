#include "server/client/waiting/stream_reads.h"

#include <string>

namespace kvorum::server {

namespace {

// How much history is read per turn for all waiting clients.
constexpr size_t kSliceBytes = 256 << 10;

}  // namespace

class StreamReads::Job final : public Waiter, public std::enable_shared_from_this<Job> {
 public:
  Job(StreamReads& reads, const Session& session, HistoryScan history,
      std::unique_ptr<StreamQuestion> asked)
      : request{session.reference(), session.requests.end()},
        database(session.database),
        scan(std::move(history)),
        question(std::move(asked)),
        reads_(reads),
        protocol_(session.protocol) {
    scan.set_database(database);
  }

  bool may_block() const { return read != nullptr && !read->found() && !cancelled; }
  // From now on it takes the changes as they pass.
  void listen() {
    scan.forget_values();
    for (ReadName& name : read->names()) reads_.scheduler_.names().subscribe(name);
    listens_ = true;
  }
  void end() {
    stop_listening();
    if (!std::exchange(ended, true) && read != nullptr) reads_.count_blocking(false);
  }
  std::string end_with_answer() {
    std::string text;
    resp::ReplyWriter reply(text, protocol_);
    question->answer(scan, reply);
    if (text.starts_with('-')) reads_.loop_.stats.note_error(text);
    end();
    return text;
  }

  bool take(Subscription& name, const command::HistoryEvent& event) override {
    if (event.id > scan.position()) read->take(static_cast<ReadName&>(name), event);
    return has_taken_ = read->found();
  }
  std::optional<std::string> retry() override {
    return has_taken_ ? std::optional(end_with_answer()) : std::nullopt;
  }
  // One that has found something takes no more, because its reply would hide the gap.
  void note_gap() override {
    if (listens_ && !has_taken_) reads_.scanning_.push_back(shared_from_this());
    stop_listening();
  }
  // Redis would have found what there is before it began to wait, so the scan is finished first.
  bool stop(Cancel why) override {
    cancelled = true;
    if (!listens_ && !has_taken_ && (why == Cancel::kTimeout || why == Cancel::kClosing))
      return false;
    end();
    return true;
  }
  void write_timeout(resp::ReplyWriter& reply) const override { question->answer(scan, reply); }

  const RequestId request;
  const uint32_t database;
  HistoryScan scan;
  const std::unique_ptr<StreamQuestion> question;
  ReadQuestion* read = nullptr;  // the question, if it may block
  bool cancelled = false;
  bool ended = false;

 private:
  void stop_listening() {
    if (!std::exchange(listens_, false)) return;
    for (ReadName& name : read->names()) reads_.scheduler_.names().unsubscribe(name);
  }

  StreamReads& reads_;
  const resp::Protocol protocol_;
  bool listens_ = false;
  bool has_taken_ = false;  // a change, while it listened
};

void StreamReads::start(ClientContext& client, HistoryScan scan,
                        std::unique_ptr<StreamQuestion> question) {
  scanning_.push_back(
      std::make_shared<Job>(*this, client.session(), std::move(scan), std::move(question)));
  client.reply_later();
}

void StreamReads::start_blocking(ClientContext& client, HistoryScan scan,
                                 std::unique_ptr<ReadQuestion> question,
                                 std::chrono::milliseconds timeout) {
  ReadQuestion* const read = question.get();
  const auto job =
      std::make_shared<Job>(*this, client.session(), std::move(scan), std::move(question));
  job->read = read;
  if (is_beyond(read->newest_start(), reader_.view().applied_state())) {
    ahead_.emplace_back(job, loop_.node.clock.monotonic());
  }
  count_blocking(true);
  scanning_.push_back(job);
  client.block(job, {.timeout = timeout});
}

void StreamReads::count_blocking(bool added) {
  added ? ++blocking_ : --blocking_;
  subscribers_.need_changes(ChangeReader::kStreams, blocking_ > 0);
}

void StreamReads::finish_turn() {
  size_t budget = kSliceBytes;
  for (size_t left = scanning_.size(); left > 0 && budget > 0; --left) {
    const std::shared_ptr<Job> job = std::move(scanning_.front());
    scanning_.pop_front();
    if (!job->ended && loop_.sessions.find(job->request.session) != nullptr) serve(job, budget);
  }
  if (!scanning_.empty()) loop_.events.look_again();
}

void StreamReads::serve(const std::shared_ptr<Job>& job, size_t& budget) {
  storage::View& view = reader_.view();
  // A read that has found nothing yet may as well have started now.
  if (job->may_block()) job->scan.extend(view.applied_state().history.last);
  job->scan.set_present(present_of(loop_.config(), reader_.now(loop_.now())));
  const HistoryScan::Stop stop =
      job->question->take_slice(job->scan, view, reader_.reader(), budget);
  if (stop == HistoryScan::Stop::kCompacted) return refuse_compacted(*job);
  if (stop != HistoryScan::Stop::kEnd) return scanning_.push_back(job);
  if (job->may_block()) {
    return subscribers_.feed().position() <= job->scan.position() ? job->listen()
                                                                  : scanning_.push_back(job);
  }
  if (!job->cancelled || job->read->found())
    return scheduler_.finish(job->request, job->end_with_answer());
  job->end();
  scheduler_.finish_cancelled(job->request);
}

void StreamReads::refuse_compacted(Job& job) {
  std::string error = fmt::format("-{}\r\n", compacted_error(reader_.view(), job.database));
  loop_.stats.note_error(error);
  job.end();
  scheduler_.finish(job.request, std::move(error));
}

void StreamReads::refuse_foreign(const storage::AppliedState& state, Monotonic complete_at) {
  for (const auto& [job, since] : std::exchange(ahead_, {})) {
    if (job->ended || !is_beyond(job->read->newest_start(), state)) continue;
    if (since < complete_at) {
      refuse_compacted(*job);
    } else {
      ahead_.emplace_back(job, since);
    }
  }
}

}  // namespace kvorum::server
