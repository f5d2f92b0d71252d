#include "server/client/delivery/state_views.h"

#include <utility>

#include "server/client_memory.h"

namespace kvorum::server {

namespace {

// For all watches of the loop together: a few milliseconds of work.
constexpr size_t kStateBytesPerView = 1 << 20;

EventId end_of(storage::View& view) {
  return view.applied_state().history.last;
}

}  // namespace

void StateViews::feed_moved() {
  if (held_ == nullptr || feed_.position() < end_of(*held_)) return;
  if (feed_.position() == end_of(*held_)) send(*held_, *reader_);
  release();
}

void StateViews::finish_turn(storage::View& view, const storage::Reader& reader) {
  if (feed_.position() == end_of(view)) {
    release();
    send(view, reader);
    if (feed_.lacks_states()) loop_.events.look_again();
    return;
  }
  if (held_ != nullptr && feed_.position() < end_of(*held_)) return;
  release();
  if (reader_ == nullptr) reader_ = loop_.node.store.new_reader();
  held_ = &reader_->begin();
}

void StateViews::release() {
  if (std::exchange(held_, nullptr) != nullptr) reader_->end();
}

void StateViews::send(storage::View& view, const storage::Reader& reader) {
  feed_.send_states(view, reader, reply_bytes_max(loop_.config()), kStateBytesPerView);
}

}  // namespace kvorum::server
