// Claim: keeps one expiring key alive, either a registration or a lock. It talks to the cluster on
// a thread of its own, so that neither a slow node nor its owner can delay the other.
// Invariant: a lock does not expire before safe_until(). Once that time has passed, the lock counts
// as lost and is never taken again.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <thread>

#include "cli/client_options.h"
#include "cli/register/twins.h"
#include "net/fd.h"

namespace kvorum::cli {

// Lets one thread wake another. The descriptor is readable from ring() until clear().
class Doorbell {
 public:
  Doorbell();
  int fd() const { return fd_.get(); }
  void ring();
  void clear();

 private:
  net::Fd fd_;
};

struct ClaimTerms {
  std::string key;
  std::string value;  // for a lock, unique to this Claim
  Millis ttl;
  Millis removal_timeout;
  bool is_lock;  // a lock waits for another owner; a registration replaces it once
  bool is_for_dns = false;
  std::string cluster{};    // the same for processes that use the same nodes and database
  bool overwrites = false;  // a registration replaces another value every time
};

class Claim {
 public:
  // Rings `changed` when the result of an accessor below may have changed.
  Claim(client::Remote client, ClaimTerms terms, Doorbell& changed);
  // Calls finish() and waits for the thread.
  ~Claim();

  // Whether the key should exist. Initially false.
  void want(bool wanted);
  // Removes the key for good. After removal_timeout, it is left to expire.
  void finish();

  bool finished() const { return finished_; }
  // True if the credentials, the permissions or the key's type prevented the first write.
  bool denied() const { return denied_; }
  // The revision that created the lock, or 0 until it is acquired.
  uint64_t fencing_token() const { return fencing_token_; }
  Deadline safe_until() const { return safe_until_; }

 private:
  void run();
  Deadline step(bool wanted, Deadline deadline);
  // Each of these returns the time of the next step.
  Result<Deadline> keep_registered();
  Result<Deadline> acquire_lock();
  Result<Deadline> extend_lock();
  Result<Deadline> remove(Deadline deadline);

  // False if a successor has the key.
  Result<bool> write_registration(bool has_our_value);
  // The id of the key's last change. Empty unless it has our value, expires, and may be fetched.
  Result<std::string> fetch_change_id(Deadline deadline);
  // Whether another process keeps the key alive with the same value.
  Result<bool> leave_to_twin(Deadline deadline);
  void check_prefix();
  // False if the key does not have our value.
  Result<bool> renew();
  // Error replies are failures.
  Result<resp::Value> call(const Request& request, Deadline deadline = kNever);
  void report_once(const std::string& message);

  const ClaimTerms terms_;
  Doorbell& changed_;
  Doorbell instructed_;
  std::atomic<bool> wanted_ = false;
  std::atomic<Deadline> finish_by_ = kNever;
  std::atomic<bool> finished_ = false;
  std::atomic<bool> denied_ = false;
  std::atomic<uint64_t> fencing_token_ = 0;
  std::atomic<Deadline> safe_until_ = Deadline(0);

  // Used only by the thread.
  client::Remote client_;
  bool may_exist_ = false;  // set before a write is sent, because its reply can get lost
  bool ever_held_ = false;
  bool registered_ = false;
  Twins twins_;
  std::string own_change_id_;  // of our SET; empty if unknown
  bool may_fetch_ = true;
  Deadline overlap_until_{0};  // a predecessor may still remove the key
  std::string last_report_;

  std::thread thread_;
};

}  // namespace kvorum::cli
