// Outbox: sends the messages of one call in their order. It reads the changes that a large body
// names one slice at a time, whenever the client has taken the last one. For the port's thread.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "etcd/body.h"
#include "frontend/etcd/counters.h"
#include "frontend/etcd/link.h"
#include "grpc/call.h"

namespace kvorum::etcd {

class Outbox {
 public:
  // `is_harmless`: if a slice is lost, the client may repeat the call.
  Outbox(grpc::Call& call, Link& slices, Counters& counters, bool is_harmless)
      : call_(call), slices_(slices), counters_(counters), is_harmless_(is_harmless) {}

  // A message is `head`, followed by `body` unless that is null.
  void send(std::string head, std::shared_ptr<const Body> body = nullptr);
  // Ends the call behind the messages so far. Further ones are dropped.
  void finish(grpc::Status status);
  bool is_finished() const { return status_.has_value(); }
  // The handler must pass this on.
  void on_drained();

  // What the client has yet to take.
  uint64_t backlog_bytes() const { return queued_bytes_ + call_.unsent_bytes(); }
  size_t held_bytes() const { return held_bytes_; }

 private:
  struct Message {
    std::string head;
    std::shared_ptr<const Body> body;

    uint64_t size() const { return head.size() + (body ? body->size() : 0); }
    size_t held_bytes() const { return head.size() + (body ? body->held_bytes() : 0); }
  };
  // How much of the first queued message is written.
  struct Position {
    size_t literal_bytes = 0;
    size_t run = 0;
    size_t id_bytes = 0;  // of that run, like the next two
    uint64_t field_bytes = 0;
    uint64_t revision = 0;
  };

  void write_whole(const Message& message);
  void write_queued();
  bool continue_message(const Message& message);
  void write_fields(const Body::Run& run, std::string_view fields);
  void on_slice(const Reply& reply);

  grpc::Call& call_;
  Link& slices_;
  Counters& counters_;
  const bool is_harmless_;
  std::optional<std::deque<Message>> queue_;  // most calls never need it
  uint64_t queued_bytes_ = 0;
  size_t held_bytes_ = 0;
  std::optional<Position> position_;
  QueryHandle slice_;
  std::optional<grpc::Status> status_;
};

}  // namespace kvorum::etcd
