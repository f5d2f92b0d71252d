// Twins: the processes in this network namespace that register the same key with the same value,
// as during a rolling deploy. The key cannot tell them apart, so each binds one of a few abstract
// sockets, which vanish with their process. One thread at a time.
// A stranger who binds such a socket can only make the key expire instead of being removed.
#pragma once

#include <cstdint>
#include <string_view>

#include "net/fd.h"

namespace kvorum::cli {

class Twins {
 public:
  // `identity` names the cluster, the key and the value.
  explicit Twins(std::string_view identity);

  // Where sockets are not allowed, the process stays alone.
  void join();
  // Whether a twin has left the key to this process since the last call. fd() is readable then.
  bool take_handover();
  int fd() const { return socket_.get(); }
  // Returns the last take_handover().
  bool leave();
  // After leave(). False if no twin is left to take the key.
  bool hand_over() const;

 private:
  const uint64_t hash_;
  net::Fd socket_;
};

}  // namespace kvorum::cli
