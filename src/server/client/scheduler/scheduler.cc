#include "server/client/scheduler/scheduler.h"

#include <algorithm>

#include "base/check.h"

namespace kvorum::server {

namespace {

// More input may let such a request begin: a write behind a read makes that a rider, and a
// subscription ends the wait of an UNSUBSCRIBE.
bool depends_on_input(Awaited awaited) {
  return awaited == Awaited::kEarlierRequests || awaited == Awaited::kReadPoint ||
         awaited == Awaited::kMessages;
}

bool is_woken_in_groups(Awaited awaited) {
  return awaited == Awaited::kRoom || awaited == Awaited::kEndOfPause;
}

}  // namespace

Scheduler::Scheduler(Host& host)
    : host_(host), keys_([&host](std::string_view key, bool on) { host.listen(key, on); }) {}

RequestId Scheduler::last_request(const Session& session) {
  return {session.reference(), session.requests.end() - 1};
}

Scheduler::Wait& Scheduler::begin(Session& session, Monotonic deadline) {
  if (session.slot >= waits_.size()) waits_.resize(session.slot + 1);
  Wait& wait = waits_[session.slot];
  CHECK(wait.session == nullptr, "client {} waits for two things", session.id);
  wait.session = &session;
  wait.ticket = ++last_ticket_;
  wait.deadline = deadline;
  return wait;
}

void Scheduler::set_timer(uint32_t slot) {
  Wait& wait = waits_[slot];
  CHECK(wait.timer == kNoDeadline, "a wait has two timers");
  const bool polls = wait.terms.period.count() > 0;
  wait.timer = polls ? std::min(wait.deadline, host_.now() + wait.terms.period) : wait.deadline;
  if (wait.timer != kNoDeadline) timers_.emplace(std::pair(wait.timer, wait.ticket), Timer{slot});
}

void Scheduler::release(uint32_t slot) {
  if (slot >= waits_.size() || waits_[slot].session == nullptr) return;
  const Wait wait = std::exchange(waits_[slot], {});
  RequestQueue& queue = wait.session->requests;
  if (wait.timer != kNoDeadline) {
    CHECK(timers_.erase({wait.timer, wait.ticket}) == 1, "a wait has lost its timer");
  }
  if (wait.waiter == nullptr) {
    const Awaited awaited = std::exchange(queue.awaited_, Awaited::kNothing);
    if (is_woken_in_groups(awaited)) groups_.erase({awaited, wait.ticket});
    if (awaited == Awaited::kEndOfPause) --paused_;
    return;
  }
  for (const std::string& key : wait.terms.keys) keys_.remove_reader(key, slot);
  woken_.erase(slot);
  if (!queue.is_blocked()) return;
  queue.back().state = OpenRequest::State::kElsewhere;  // its reply is on the way
  --blocked_;
}

// Suspended requests

void Scheduler::suspend(Session& session, Awaited awaited, Monotonic deadline) {
  RequestQueue& queue = session.requests;
  CHECK(awaited != Awaited::kNothing && !queue.is_held_up());
  CHECK(awaited != Awaited::kEarlierRequests || !queue.empty(), "nothing would wake client {}",
        session.id);
  const Wait& wait = begin(session, deadline);
  queue.awaited_ = awaited;
  set_timer(session.slot);
  if (is_woken_in_groups(awaited)) groups_.emplace(std::pair(awaited, wait.ticket), session.slot);
  if (awaited == Awaited::kEndOfPause) ++paused_;
}

void Scheduler::wake(Session& session, Awaited awaited) {
  if (awaited == Awaited::kNothing || session.requests.awaited() != awaited) return;
  waits_[session.slot].woken = true;
  host_.resume(session);
}

void Scheduler::wake_all(Awaited awaited, const std::function<void(Session&)>& each) {
  CHECK(is_woken_in_groups(awaited));
  for (auto member = groups_.lower_bound({awaited, 0});
       member != groups_.end() && member->first.first == awaited; ++member) {
    Session& session = *waits_[member->second].session;
    if (each) each(session);
    wake(session, awaited);
  }
}

bool Scheduler::take_if_woken(Session& session) {
  CHECK(waits_.at(session.slot).session == &session, "a suspended request has no wait");
  if (!waits_[session.slot].woken && !depends_on_input(session.requests.awaited())) return false;
  release(session.slot);
  return true;
}

// Blocked requests

void Scheduler::supervise(Session& session, std::shared_ptr<Waiter> waiter, Terms terms) {
  CHECK(session.requests.is_held_up() && waiter != nullptr);
  const bool ends = terms.timeout.count() > 0;
  Wait& wait =
      begin(session, ends ? host_.now() + std::min(terms.timeout, kTimeoutMax) : kNoDeadline);
  wait.waiter = std::move(waiter);
  wait.terms = std::move(terms);
  set_timer(session.slot);
  for (const std::string& key : wait.terms.keys) keys_.add_reader(key, session.slot);
  // A key may have changed since it was read, before its changes came to this loop.
  if (!wait.terms.keys.empty()) woken_.insert(session.slot);
}

void Scheduler::block(Session& session, std::shared_ptr<Waiter> waiter, Terms terms) {
  CHECK(!session.running, "a transaction never blocks");
  supervise(session, std::move(waiter), std::move(terms));
  session.requests.back().state = OpenRequest::State::kBlocked;
  ++blocked_;
  // The client wants the commands behind it to wait.
  session.deadlines.note_progress();
}

Scheduler::Wait* Scheduler::find(RequestId request) {
  if (request.session.slot >= waits_.size()) return nullptr;
  Wait& wait = waits_[request.session.slot];
  const bool is_it = wait.waiter != nullptr && wait.session->id == request.session.session_id &&
                     last_request(*wait.session).number == request.number;
  return is_it ? &wait : nullptr;
}

void Scheduler::finish(RequestId request, std::string reply) {
  if (find(request) != nullptr) release(request.session.slot);
  host_.post_reply(request, std::move(reply));
}

void Scheduler::finish_cancelled(RequestId request, Cancel why) {
  if (Wait* const wait = find(request))
    wait->cancelled = std::max(why, wait->cancelled.value_or(why));
  finish_cancelled(request);
}

void Scheduler::finish_cancelled(RequestId request) {
  const Wait* const wait = find(request);
  if (wait == nullptr) return;
  CHECK(wait->cancelled.has_value(), "a request ends without a reason");
  // Not before: if a try in flight succeeds, the request has not blocked, and those behind it run.
  wait->session->closing |= wait->cancelled >= Cancel::kClosing;
  std::string text;
  resp::ReplyWriter reply(text, wait->session->protocol);
  if (wait->cancelled == Cancel::kTimeout) wait->waiter->write_timeout(reply);
  if (wait->cancelled == Cancel::kError)
    reply.error("UNBLOCKED client unblocked via CLIENT UNBLOCK");
  if (wait->cancelled == Cancel::kPermissionsLost) {
    reply.error("UNBLOCKED the user's permissions have changed; send the command again");
  }
  finish(request, std::move(text));
}

bool Scheduler::cancel(Session& session, Cancel why) {
  if (!session.requests.is_blocked()) {
    if (why == Cancel::kGone) release(session.slot);
    return false;
  }
  Wait& wait = waits_.at(session.slot);
  CHECK(wait.session == &session, "a blocked request has no wait");
  wait.cancelled = std::max(why, wait.cancelled.value_or(why));
  if (wait.waiter->stop(why) || why == Cancel::kGone) finish_cancelled(last_request(session));
  return true;
}

void Scheduler::retry(uint32_t slot) {
  const Wait& wait = waits_[slot];
  if (wait.waiter == nullptr) return;
  std::optional<std::string> reply = wait.waiter->retry();
  if (reply) finish(last_request(*wait.session), std::move(*reply));
}

void Scheduler::changed(const command::HistoryEvent& event) {
  keys_.changed(event, woken_);
  if (names_.watches() == 0) return;
  std::set<uint32_t> with_gap;
  names_.notify(event.key, [&](Subscription& name) {
    const Wait& wait = waits_.at(name.session->slot);
    CHECK(wait.waiter != nullptr, "a name has outlived its wait");
    if (event.abridged) {
      with_gap.insert(name.session->slot);
    } else if (wait.waiter->take(name, event)) {
      woken_.insert(name.session->slot);
    }
  });
  // Only now, because it removes their names.
  for (const uint32_t slot : with_gap) waits_.at(slot).waiter->note_gap();
  woken_.merge(with_gap);
}

void Scheduler::note_gap() {
  keys_.all_changed(woken_);
  for (const Wait& wait : waits_) {
    if (wait.waiter == nullptr) continue;
    wait.waiter->note_gap();
    woken_.insert(wait.session->slot);
  }
}

void Scheduler::retry_woken() {
  while (!woken_.empty()) retry(woken_.extract(woken_.begin()).value());
}

// Log indexes

void Scheduler::when_applied(uint64_t index, Monotonic timeout, std::function<void(bool)> then) {
  const Monotonic deadline = host_.now() + timeout;
  index_waits_.emplace(std::pair(index, ++last_ticket_), IndexWait{deadline, std::move(then)});
  timers_.emplace(std::pair(deadline, last_ticket_), Timer{.index = index});
  lowest_index_.store(index_waits_.begin()->first.first);
}

void Scheduler::end_index_wait(IndexWaits::iterator wait, bool reached) {
  CHECK(wait != index_waits_.end(), "a timer has outlived its wait");
  const std::function<void(bool)> then = std::move(wait->second.then);
  timers_.erase({wait->second.deadline, wait->first.second});
  index_waits_.erase(wait);
  lowest_index_.store(index_waits_.empty() ? UINT64_MAX : index_waits_.begin()->first.first);
  then(reached);
}

void Scheduler::applied(uint64_t index) {
  while (!index_waits_.empty() && index_waits_.begin()->first.first <= index) {
    end_index_wait(index_waits_.begin(), true);
  }
}

// Time

void Scheduler::fire(uint32_t slot) {
  Wait& wait = waits_[slot];
  CHECK(wait.session != nullptr, "a timer has outlived its wait");
  wait.timer = kNoDeadline;
  if (wait.waiter == nullptr) return wake(*wait.session, wait.session->requests.awaited());
  if (host_.now() < wait.deadline) {
    set_timer(slot);
    return retry(slot);
  }
  cancel(*wait.session, Cancel::kTimeout);
}

void Scheduler::expire() {
  while (next_deadline() <= host_.now()) {
    const auto due = timers_.extract(timers_.begin());
    if (const std::optional<uint64_t> index = due.mapped().index) {
      end_index_wait(index_waits_.find({*index, due.key().second}), false);
    } else {
      fire(due.mapped().slot);
    }
  }
}

}  // namespace kvorum::server
