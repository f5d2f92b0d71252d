#include "net/output_buffer.h"

#include <algorithm>

#include "base/check.h"

namespace kvorum::net {

namespace {
// Smaller shared pieces are copied, which is cheaper than a reference count, a queue node and an
// iovec.
constexpr size_t kCopyBelow = 256;
// Sent bytes are freed once they exceed this and the rest of their piece. Otherwise a reader that
// stops near the end of a long reply would hold much more than size() says.
constexpr size_t kCompactAbove = size_t{64} * 1024;
// A log entry may be too long to be copied between two heartbeats, and others hold it anyway.
constexpr size_t kSharedCompactedMax = size_t{16} << 20;

iovec piece_of(std::string_view bytes, size_t skip) {
  return {const_cast<char*>(bytes.data() + skip), bytes.size() - skip};
}
}  // namespace

void OutputBuffer::push(SharedBytes bytes) {
  if (bytes->size() < kCopyBelow) {
    tail_.append(*bytes);
    return;
  }
  end_tail();
  if (!queue_) queue_ = std::make_unique<std::deque<Piece>>();
  queued_ += bytes->size();
  queue_->push_back({{}, std::move(bytes)});
}

void OutputBuffer::push_common(SharedBytes bytes) {
  // The tail may have held these very bytes.
  tail_.shrink_to_fit();
  const size_t size = bytes->size();
  push(std::move(bytes));
  if (size < kCopyBelow) return;
  queue_->back().is_common = true;
  common_ += size;
}

size_t OutputBuffer::own_size() const {
  const bool sends_common = common_ > 0 && queue_->front().is_common;
  return size() + (sends_common ? sent_ : 0) - common_;
}

size_t OutputBuffer::common_share() const {
  if (common_ == 0) return 0;
  size_t share = 0;
  for (const Piece& piece : *queue_) {
    if (piece.is_common)
      share += piece.shared->size() / static_cast<size_t>(piece.shared.use_count());
  }
  return share;
}

void OutputBuffer::end_tail() {
  if (tail_.empty()) return;
  if (!queue_) queue_ = std::make_unique<std::deque<Piece>>();
  queued_ += tail_.size();
  queue_->push_back({std::move(tail_), nullptr});
  tail_ = std::string();
}

size_t OutputBuffer::gather(std::span<iovec> pieces) const {
  size_t count = 0;
  size_t skip = sent_;
  if (queue_) {
    for (const Piece& piece : *queue_) {
      if (count == pieces.size()) return count;
      pieces[count++] = piece_of(piece.view(), std::exchange(skip, 0));
    }
  }
  if (count < pieces.size() && tail_.size() > skip) pieces[count++] = piece_of(tail_, skip);
  return count;
}

void OutputBuffer::consume(size_t size) {
  CHECK(size <= this->size());
  sent_ += size;
  while (queue_) {
    size_t first = queue_->front().view().size();
    if (sent_ < first) {
      if (sent_ <= kCompactAbove || sent_ <= first / 2) return;
      Piece& piece = queue_->front();
      const bool stays = piece.shared && (first > kSharedCompactedMax ||
                                          (piece.is_common && piece.shared.use_count() > 1));
      if (stays) return;
      if (std::exchange(piece.is_common, false)) common_ -= first;
      std::string(piece.view().substr(sent_)).swap(piece.own);
      piece.shared.reset();
      queued_ -= std::exchange(sent_, 0);
      return;
    }
    sent_ -= first;
    queued_ -= first;
    if (queue_->front().is_common) common_ -= first;
    queue_->pop_front();
    if (queue_->empty()) queue_.reset();
  }
  if (sent_ == tail_.size()) {
    tail_.clear();
    sent_ = 0;
  } else if (sent_ > kCompactAbove && sent_ > tail_.size() / 2) {
    tail_.substr(sent_).swap(tail_);
    sent_ = 0;
  }
}

void OutputBuffer::clear() {
  tail_ = std::string();
  queue_.reset();
  queued_ = common_ = sent_ = 0;
}

}  // namespace kvorum::net
