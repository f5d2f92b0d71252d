#include "tests/sim/cluster/pipe.h"

#include <utility>

#include "net/connection.h"

namespace kvorum::sim {

Pipe::Pipe(Waker& loop, uint64_t session_id, Reader reader)
    : loop_(loop), session_id_(session_id), reader_(std::move(reader)) {}

void Pipe::write(std::string_view bytes) {
  input_.append(bytes);
  loop_.wake();
}

void Pipe::end() {
  side_ = Side::kEnding;
  loop_.wake();
}

void Pipe::reset() {
  side_ = Side::kReset;
  loop_.wake();
}

void Pipe::feed(World& world) {
  if (closed_) return;
  if (side_ == Side::kReset) return connection_->feed_reset();
  if (connection_->reading_paused()) return;
  if (!input_.empty()) {
    const size_t bytes = world.one_in(8) ? 1 + world.random(input_.size()) : input_.size();
    connection_->feed(std::string_view(input_).substr(0, bytes));
    input_.erase(0, bytes);
  } else if (side_ == Side::kEnding && connection_->feed_end()) {
    side_ = Side::kEnded;
  }
}

void Pipe::pass_output() {
  if (side_ == Side::kReset) return;
  if (closed_ || !output_.empty()) reader_(std::exchange(output_, {}), closed_);
  // Like a socket that is still readable.
  const bool readable = !input_.empty() || side_ == Side::kEnding;
  if (readable && connection_ != nullptr && !connection_->reading_paused()) loop_.wake();
}

void Pipe::disconnected() {
  connection_ = nullptr;
  closed_ = true;
}

}  // namespace kvorum::sim
