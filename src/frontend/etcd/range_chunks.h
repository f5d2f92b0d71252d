// RangeChunks: sends the response of a Range as the messages of RangeStream. Each has some of the
// keys, and the last one also has the other fields. For the port's thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "etcd/body.h"
#include "frontend/etcd/counters.h"
#include "frontend/etcd/link.h"
#include "grpc/call.h"

namespace kvorum::etcd {

class RangeChunks {
 public:
  RangeChunks(grpc::Call& call, Link& slices, Counters& counters, std::string head, Body body);

  // Call this once to begin, and whenever the call has drained. It ends the call.
  void send_next();
  size_t held_bytes() const { return body_.held_bytes(); }

 private:
  void send(std::string_view head, std::string_view fields);
  void on_slice(const Reply& reply);

  grpc::Call& call_;
  Link& slices_;
  Counters& counters_;
  const std::string head_;
  const Body body_;           // it has at most one run
  size_t literal_bytes_ = 0;  // that are sent, like the next one
  size_t id_bytes_ = 0;
  uint64_t revision_before_ = 0;
  QueryHandle slice_;
};

}  // namespace kvorum::etcd
