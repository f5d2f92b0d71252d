#include "frontend/etcd/outbox.h"

#include <utility>

#include "etcd/commands.h"

namespace kvorum::etcd {

namespace {

// Shorter bytes are copied faster than they are shared.
constexpr size_t kSharedBytesMin = 1024;
constexpr size_t kPaddingBytesMin = 5;
constexpr size_t kPaddingBytesMax = 1 << 20;

// Field 2047, which no message has, so clients skip it. Its length always takes three bytes.
std::string padding(size_t bytes) {
  const size_t length = bytes - kPaddingBytesMin;
  std::string field{'\xfa', '\x7f', static_cast<char>(length | 0x80),
                    static_cast<char>(length >> 7 | 0x80), static_cast<char>(length >> 14)};
  field.resize(bytes);
  return field;
}

}  // namespace

void Outbox::send(std::string head, std::shared_ptr<const Body> body) {
  if (status_) return;
  Message message{std::move(head), std::move(body)};
  if (message.size() > UINT32_MAX) {
    return finish({grpc::Code::kResourceExhausted,
                   "kvorum: the response exceeds gRPC's limit of 4 GiB; ask for less at once"});
  }
  if (!queue_ && (!message.body || message.body->runs().empty())) return write_whole(message);
  queued_bytes_ += message.size();
  held_bytes_ += message.held_bytes();
  if (queue_) return queue_->push_back(std::move(message));
  queue_.emplace().push_back(std::move(message));
  write_queued();
}

void Outbox::finish(grpc::Status status) {
  if (status_) return;
  status_ = counters_.counted(std::move(status));
  if (!queue_) call_.finish(*status_);
}

void Outbox::on_drained() {
  if (queue_ && !slice_) write_queued();
}

void Outbox::write_whole(const Message& message) {
  call_.begin_message(message.size());
  call_.write(std::string_view(message.head));
  if (!message.body) return;
  const std::string& literal = message.body->literal();
  if (literal.size() < kSharedBytesMin) return call_.write(std::string_view(literal));
  call_.write(std::shared_ptr<const std::string>(message.body, &literal));
}

void Outbox::write_queued() {
  for (; !queue_->empty(); queue_->pop_front()) {
    const Message& message = queue_->front();
    if (!message.body || message.body->runs().empty()) {
      write_whole(message);
    } else if (!continue_message(message)) {
      return;
    }
    queued_bytes_ -= message.size();
    held_bytes_ -= message.held_bytes();
  }
  queue_.reset();
  status_ ? call_.finish(*status_) : call_.want_drained();
}

// False: it waits for a slice, or for the client.
bool Outbox::continue_message(const Message& message) {
  const Body& body = *message.body;
  if (!position_) {
    position_ = Position();
    call_.begin_message(message.size());
    call_.write(std::string_view(message.head));
  }
  Position& at = *position_;
  const bool is_last = at.run == body.runs().size();
  const size_t end = is_last ? body.literal().size() : body.runs()[at.run].offset;
  call_.write(std::string_view(body.literal()).substr(at.literal_bytes, end - at.literal_bytes));
  at.literal_bytes = end;
  if (is_last) {
    position_.reset();
    return true;
  }
  if (call_.unsent_bytes() > 0) {
    call_.want_drained();
    return false;
  }
  const Body::Run& run = body.runs()[at.run];
  if (at.id_bytes == run.ids.size()) {
    const size_t missing = run.bytes - at.field_bytes;
    write_fields(run, padding(missing > kPaddingBytesMax ? kPaddingBytesMax / 2 : missing));
    call_.want_drained();
    return false;
  }
  const SliceQuery query{run.tag, run.form, at.revision,
                         std::string_view(run.ids).substr(at.id_bytes, SliceQuery::kIdBytesMax)};
  slice_ = slices_.ask(kSlice, query.encode(), [this](const Reply& reply) { on_slice(reply); });
  return false;
}

void Outbox::write_fields(const Body::Run& run, std::string_view fields) {
  Position& at = *position_;
  call_.write(fields);
  at.field_bytes += fields.size();
  if (at.field_bytes == run.bytes) at = {at.literal_bytes, at.run + 1};
}

// The length of the message is already sent. Padding takes the place of the previous values that a
// compaction has removed since. If anything else is gone, the call can only be aborted.
void Outbox::on_slice(const Reply& reply) {
  slice_.reset();
  Position& at = *position_;
  const Body::Run& run = queue_->front().body->runs()[at.run];
  const std::optional<Slice> slice = reply ? Slice::decode(*reply) : std::nullopt;
  if (slice) {
    at.id_bytes += slice->id_bytes;
    at.revision = slice->last_revision;
  }
  const bool ends_run = at.id_bytes == run.ids.size();
  const size_t bytes = at.field_bytes + (slice ? slice->fields.size() : 0);
  const bool can_pad =
      run.form == Form::kEventWithPrevious && bytes + kPaddingBytesMin <= run.bytes;
  if (!slice || !(can_pad || (ends_run ? bytes == run.bytes : bytes < run.bytes))) {
    status_ = counters_.counted({grpc::Code::kUnavailable});
    queue_.reset();
    return call_.abort(is_harmless_);
  }
  write_fields(run, slice->fields);
  write_queued();
}

}  // namespace kvorum::etcd
