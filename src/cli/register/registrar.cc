#include "cli/register/registrar.h"

#include <sys/random.h>
#include <sysexits.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <set>

#include "base/check.h"
#include "base/split.h"
#include "cli/subcommands.h"
#include "net/machine.h"

namespace kvorum::cli {

namespace {

constexpr int kStatusDenied = 1;
constexpr int kStatusLockLost = EX_TEMPFAIL;
constexpr int kStatusCannotRun = 127;

// <host>:<pid>:<128 random bits>. The first two tell an operator who holds the lock.
std::string new_lock_token() {
  uint64_t bits[2] = {};
  CHECK(::getentropy(bits, sizeof bits) == 0);
  return fmt::format("{}:{}:{:016x}{:016x}", net::machine_name(), ::getpid(), bits[0], bits[1]);
}

// Enough to get past a node that hangs, and an election.
Millis removal_timeout(const RegisterOptions& options) {
  return std::min(options.ttl, 3 * options.client.timeout);
}

std::string cluster_identity(const ClientOptions& options) {
  std::set<std::string> nodes;
  for (std::string_view node : split(options.nodes, ',')) nodes.emplace(node);
  return fmt::format("{}/{}", fmt::join(nodes, ","), options.db);
}

}  // namespace

Status Registrar::prepare() {
  if (!options_.lock.empty()) {
    lock_token_ = new_lock_token();
    if (Status opened = open_claim(lock_, options_.lock, lock_token_, true); !opened) return opened;
  }
  if (options_.name.empty()) return ok();
  return open_claim(registration_, options_.key, options_.value, false);
}

Status Registrar::open_claim(std::optional<Claim>& claim, std::string key, std::string value,
                             bool is_lock) {
  // A node that hangs must leave enough of the TTL to renew through another one.
  ClientOptions impatient = options_.client;
  impatient.timeout = std::min(impatient.timeout, options_.ttl / 6);
  auto client = impatient.make_client();
  if (!client) return tl::unexpected(client.error());
  ClaimTerms terms{std::move(key),
                   std::move(value),
                   options_.ttl,
                   removal_timeout(options_),
                   is_lock,
                   !is_lock && options_.is_for_dns,
                   cluster_identity(options_.client),
                   options_.overwrite};
  claim.emplace(std::move(*client), std::move(terms), news_);
  return ok();
}

int Registrar::run() {
  if (lock_) {
    lock_->want(true);
    while (!lock_acquired() && !ending()) wait_for_news(kNever);
    if (failure_) return *failure_;
    if (stop_signal_) return 128 + *stop_signal_;
  }
  if (const Status started = start_command(); !started) {
    report(started.error().message);
    return kStatusCannotRun;
  }
  serve();
  if (registration_) deregister();
  const int status = command_ ? stop_command() : 0;
  return failure_.value_or(status);
}

Status Registrar::start_command() {
  if (options_.command.empty()) return ok();
  guard_deadline_ = kill_time();
  ChildOptions child_options{.kill_at = guard_deadline_};
  if (lock_) {
    child_options.environment["KVORUM_LOCK_TOKEN"] = lock_token_;
    child_options.environment["KVORUM_FENCING_TOKEN"] = std::to_string(lock_->fencing_token());
  }
  auto child = Child::start(options_.command, child_options);
  if (!child) return tl::unexpected(child.error());
  command_ = std::move(*child);
  return ok();
}

void Registrar::serve() {
  HealthCheck check(options_.check);
  while (!ending()) {
    check.advance();
    if (registration_) registration_->want(check.healthy());
    wait_for_news(check.due(), check.fd());
  }
}

void Registrar::deregister() {
  registration_->finish();
  const auto may_wait = [this](Deadline deadline) {
    return command_running() && !failure_ && !hurry_ && now() < deadline;
  };
  const Deadline removed_by = now() + removal_timeout(options_);
  while (!registration_->finished() && may_wait(removed_by)) wait_for_news(removed_by);
  const Deadline drained = now() + options_.drain;
  while (may_wait(drained)) wait_for_news(drained);
}

int Registrar::stop_command() {
  command_->signal(stop_signal_.value_or(SIGTERM));
  signal_sent_ = true;
  const Deadline deadline = now() + options_.grace;
  while (command_running() && now() < deadline) wait_for_news(deadline);
  command_->signal(SIGKILL);
  return *command_->wait(kNever);
}

void Registrar::wait_for_news(Deadline deadline, int other_fd) {
  wait_readable({signals_.fd(), news_.fd(), command_ ? command_->fd() : -1, other_fd},
                std::min(deadline, give_up_time()));
  news_.clear();
  // A renewal is of no use if this process was paused before it could tell the guard.
  const Deadline previous_deadline = guard_deadline_;
  if (command_) {
    guard_deadline_ = kill_time();
    command_->kill_at(guard_deadline_);
    command_exited_ = command_->wait(now()).has_value();
  }
  while (const auto signal = signals_.next()) handle_signal(*signal);
  if (!failure_ && now() >= std::min(give_up_time(), previous_deadline)) {
    report(options_.lock + ": the lock was lost or could not be renewed in time; stopping");
    failure_ = kStatusLockLost;
  }
  if ((lock_ && lock_->denied()) || (registration_ && registration_->denied())) {
    failure_ = kStatusDenied;
  }
}

void Registrar::handle_signal(int signal) {
  const bool stops = asks_to_stop(signal) || (signal == SIGHUP && !command_);
  if (stops && !signal_sent_) {
    hurry_ = stop_signal_.has_value();
    stop_signal_ = signal;
  } else if (command_) {
    command_->signal(signal);
  }
}

Deadline Registrar::kill_time() const {
  return lock_acquired() ? lock_->safe_until() : kNever;
}

Deadline Registrar::give_up_time() const {
  if (!lock_acquired() || failure_) return kNever;
  return kill_time() - options_.ttl / 5;
}

}  // namespace kvorum::cli
