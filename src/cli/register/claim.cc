#include "cli/register/claim.h"

#include <sys/eventfd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/check.h"
#include "base/event_id.h"
#include "cli/printing.h"
#include "cli/subcommands.h"
#include "client/instance.h"

namespace kvorum::cli {

namespace {

constexpr int kRenewalsPerTtl = 4;
// After a failure, and between looks at a key that has another owner.
constexpr Millis kClaimPauseMax{250};
// How long a process that has replaced a registration looks at it more often.
constexpr Millis kDeployOverlap{60'000};

Deadline after_short_pause(Millis ttl) {
  return now() + std::min(kClaimPauseMax, ttl / 20);
}

// The cluster starts counting after the request was sent. The last tenth is a reserve for
// differences between clocks, and for the time that SIGKILL takes.
Deadline end_of_safe_use(Monotonic sent, Millis ttl) {
  return sent + ttl - ttl / 10;
}

// From a reply to FETCH: the id of the key's last change, if the key has this value.
std::optional<EventId> id_of_value(const resp::Value& reply, const std::string& value) {
  const Result<client::Page> page = client::Page::parse(reply);
  if (!page || page->entries.empty() || page->entries[0].value.text != value) return std::nullopt;
  return EventId::parse(page->entries[0].id);
}

}  // namespace

Doorbell::Doorbell() : fd_(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) {
  CHECK(fd_.valid(), "{}", net::errno_text(errno));
}

void Doorbell::ring() {
  ::eventfd_write(fd(), 1);
}

void Doorbell::clear() {
  eventfd_t rings = 0;
  ::eventfd_read(fd(), &rings);
}

Claim::Claim(client::Remote client, ClaimTerms terms, Doorbell& changed)
    : terms_(std::move(terms)),
      changed_(changed),
      client_(std::move(client)),
      twins_(fmt::format("{}\n{}\n{}", terms_.cluster, terms_.key, terms_.value)),
      thread_([this] { run(); }) {}

Claim::~Claim() {
  finish();
  thread_.join();
}

void Claim::want(bool wanted) {
  if (wanted_.exchange(wanted) != wanted) instructed_.ring();
}

void Claim::finish() {
  finish_by_ = std::min(finish_by_.load(), now() + terms_.removal_timeout);
  instructed_.ring();
}

void Claim::run() {
  while (finish_by_.load() == kNever && !denied_) {
    const Deadline next = step(wanted_, kNever);
    changed_.ring();
    wait_readable({instructed_.fd(), twins_.fd()}, next);
    if (twins_.take_handover()) own_change_id_.clear();
    instructed_.clear();
  }
  while (may_exist_ && !denied_ && now() < finish_by_.load()) {
    const Deadline next = step(false, finish_by_);
    if (may_exist_) wait_readable({}, next);
  }
  if (may_exist_ && !denied_) report_once("could not be removed, and is left to expire");
  finished_ = true;
  changed_.ring();
}

Deadline Claim::step(bool wanted, Deadline deadline) {
  const Result<Deadline> next = [&] {
    if (!wanted) return remove(deadline);
    if (!terms_.is_lock) return keep_registered();
    return fencing_token_ == 0 ? acquire_lock() : extend_lock();
  }();
  if (next) return *next;
  report_once(next.error().message);
  return after_short_pause(terms_.ttl);
}

Result<Deadline> Claim::keep_registered() {
  const Monotonic sent = now();
  const auto renewed = renew();
  if (!renewed) return tl::unexpected(renewed.error());
  may_exist_ = true;
  twins_.join();
  // A key that was already there may have a longer TTL or none, which RENEW would keep.
  if (!*renewed || !registered_) {
    if (!wanted_ || finish_by_.load() != kNever) return now();
    const Result<bool> written = write_registration(*renewed);
    if (!written) return tl::unexpected(written.error());
    if (!*written) {
      report_once("another value has replaced ours; waiting until the key is free");
      return after_short_pause(terms_.ttl);
    }
    last_report_.clear();
  }
  const bool is_first = !std::exchange(ever_held_, true);
  const Deadline next = sent + terms_.ttl / kRenewalsPerTtl;
  if (own_change_id_.empty()) own_change_id_ = fetch_change_id(next).value_or("");
  report_once("registered");
  if (is_first && terms_.is_for_dns) check_prefix();
  return now() < overlap_until_ ? std::min(next, now() + kClaimPauseMax) : next;
}

// By default, only the first write replaces another value. Later, such a value is a successor's.
Result<bool> Claim::write_registration(bool has_our_value) {
  registered_ = false;
  own_change_id_.clear();
  // GET makes it an error to replace a key of another type, such as a hash of instances.
  Request set{"SET", terms_.key, terms_.value, "GET", "PX", std::to_string(terms_.ttl.count())};
  const bool replaces = !ever_held_ || terms_.overwrites;
  if (!replaces && has_our_value) set.insert(set.end(), {"IFEQ", terms_.value});
  if (!replaces && !has_our_value) set.emplace_back("NX");
  const auto old = call(set);
  if (!old) return tl::unexpected(old.error());
  if (!ever_held_ && !terms_.overwrites && !old->is_null()) overlap_until_ = now() + kDeployOverlap;
  if (ever_held_ && replaces && !old->is_null() && old->text != terms_.value) {
    report_once("overwrote another value");
  }
  registered_ = replaces || (has_our_value ? old->text == terms_.value : old->is_null());
  return registered_;
}

Result<std::string> Claim::fetch_change_id(Deadline deadline) {
  if (!may_fetch_) return std::string();
  const auto reply = client_.call(client::fetch(terms_.key), deadline);
  if (!reply) {
    may_fetch_ = reply.error().kind != client::ErrorKind::kDenied;
    if (may_fetch_) return tl::unexpected(reply.error());
    return std::string();
  }
  const Result<client::Page> page = client::Page::parse(*reply);
  if (!page || page->entries.empty()) return std::string();
  const client::Entry& key = page->entries[0];
  return key.value.text == terms_.value && key.ttl_ms >= 0 ? key.id : std::string();
}

// A twin on another machine shows only by its SET, because a renewal is not a change.
Result<bool> Claim::leave_to_twin(Deadline deadline) {
  registered_ = false;
  if (twins_.leave()) own_change_id_.clear();
  if (twins_.hand_over()) return true;
  if (own_change_id_.empty()) return false;
  return fetch_change_id(deadline).map(
      [this](const std::string& id) { return !id.empty() && id != own_change_id_; });
}

// A user without CONFIG cannot tell.
void Claim::check_prefix() {
  const auto reply =
      client_.call({"CONFIG", "GET", "services.prefix"}, now() + terms_.ttl / kRenewalsPerTtl);
  if (!reply || reply->elements.size() != 2) return;
  const std::string& prefix = reply->elements[1].text;
  const auto begins_key = [this](const std::string& each) { return terms_.key.starts_with(each); };
  if (std::ranges::any_of(client::registry_prefixes(prefix), begins_key)) return;
  report(fmt::format("{}: DNS and Prometheus will not find it; add --prefix {}", terms_.key,
                     printable(prefix)));
}

// A SET whose reply was lost or UNCERTAIN may have taken the lock at an unknown time. So the reply
// to SET is never relied on: only a successful RENEW proves ownership and starts the count.
Result<Deadline> Claim::acquire_lock() {
  const auto owner = call({"GET", terms_.key});
  if (!owner) return tl::unexpected(owner.error());
  if (owner->is_null()) {
    may_exist_ = true;
    const auto set =
        call({"SET", terms_.key, terms_.value, "NX", "PX", std::to_string(terms_.ttl.count())});
    if (!set) return tl::unexpected(set.error());
  } else if (owner->text != terms_.value) {
    report_once("waiting for the lock, which is held by " + resp::to_string(*owner));
    return after_short_pause(terms_.ttl);
  }
  const Monotonic sent = now();
  const auto renewed = renew();
  if (!renewed) return tl::unexpected(renewed.error());
  const auto fetched = call(client::fetch(terms_.key));
  if (!fetched) return tl::unexpected(fetched.error());
  const auto id = id_of_value(*fetched, terms_.value);
  const Deadline next = sent + terms_.ttl / kRenewalsPerTtl;
  if (!*renewed || !id || now() > next) return after_short_pause(terms_.ttl);
  ever_held_ = true;
  report_once("holding the lock");
  safe_until_ = end_of_safe_use(sent, terms_.ttl);
  fencing_token_ = id->revision;
  return next;
}

Result<Deadline> Claim::extend_lock() {
  const Monotonic sent = now();
  if (sent >= safe_until()) return kNever;
  const auto renewed = renew();
  if (!renewed) return tl::unexpected(renewed.error());
  if (!*renewed || now() >= safe_until()) {
    safe_until_ = Deadline(0);
    return kNever;
  }
  safe_until_ = end_of_safe_use(sent, terms_.ttl);
  report_once("holding the lock");
  return sent + terms_.ttl / kRenewalsPerTtl;
}

Result<Deadline> Claim::remove(Deadline deadline) {
  if (!may_exist_) return kNever;
  const Result<bool> left = terms_.is_lock ? Result<bool>(false) : leave_to_twin(deadline);
  if (!left) return tl::unexpected(left.error());
  if (*left) {
    may_exist_ = false;
    report_once("left to another process that has registered the same value");
    return kNever;
  }
  const auto removed = call({"DELIFEQ", terms_.key, terms_.value}, deadline);
  if (!removed) return tl::unexpected(removed.error());
  may_exist_ = false;
  if (removed->integer == 1) report_once(terms_.is_lock ? "released" : "deregistered");
  return kNever;
}

Result<bool> Claim::renew() {
  const auto reply = call({"RENEW", terms_.key, terms_.value, std::to_string(terms_.ttl.count())});
  if (!reply) return tl::unexpected(reply.error());
  return reply->integer == 1;
}

Result<resp::Value> Claim::call(const Request& request, Deadline deadline) {
  auto reply = client_.call(request, std::min(deadline, now() + terms_.removal_timeout));
  if (reply) return std::move(*reply);
  const client::Error& error = reply.error();
  const bool refused = error.lacks_access() || error.kind == client::ErrorKind::kWrongType;
  if (refused && !ever_held_) denied_ = true;
  client_.disconnect();
  return tl::unexpected(error);
}

void Claim::report_once(const std::string& message) {
  if (message != last_report_) report(fmt::format("{}: {}", terms_.key, message));
  last_report_ = message;
}

}  // namespace kvorum::cli
