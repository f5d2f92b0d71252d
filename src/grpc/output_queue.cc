#include "grpc/output_queue.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "grpc/wire.h"

namespace kvorum::grpc {

namespace {

// Fewer bytes are cheaper to copy than to track.
constexpr size_t kSharedBytesMin = 256;
// So much is reserved for a message, and an empty queue may keep so much for the next message.
constexpr size_t kQueueSpareBytes = 1024;

}  // namespace

void SharedLedger::add(const std::string& bytes) {
  if (++holders_[&bytes] == 1) bytes_ += bytes.size();
}

void SharedLedger::remove(const std::string& bytes) {
  const auto found = holders_.find(&bytes);
  if (--found->second > 0) return;
  holders_.erase(found);
  bytes_ -= bytes.size();
}

void OutputQueue::begin_message(size_t message_bytes) {
  if (own_.empty()) own_.reserve(std::min(Prefix::kBytes + message_bytes, kQueueSpareBytes));
  append(encode_prefix(message_bytes));
}

void OutputQueue::append(std::string_view bytes) {
  own_.append(bytes);
  size_ += bytes.size();
}

void OutputQueue::append(std::shared_ptr<const std::string> bytes) {
  if (bytes->size() < kSharedBytesMin) return append(*bytes);
  ledger_->add(*bytes);
  size_ += bytes->size();
  pieces_.push_back({own_.size(), std::move(bytes)});
}

void OutputQueue::move_to(std::string& out, size_t bytes) {
  CHECK(bytes <= size_);
  size_ -= bytes;
  while (bytes > 0) {
    Piece* const piece = pieces_sent_ < pieces_.size() ? &pieces_[pieces_sent_] : nullptr;
    const size_t own = std::min(bytes, (piece ? piece->position : own_.size()) - own_sent_);
    out.append(own_, own_sent_, own);
    own_sent_ += own;
    bytes -= own;
    if (piece == nullptr) break;
    const size_t shared = std::min(bytes, piece->bytes->size() - piece_sent_bytes_);
    out.append(*piece->bytes, piece_sent_bytes_, shared);
    piece_sent_bytes_ += shared;
    bytes -= shared;
    if (piece_sent_bytes_ < piece->bytes->size()) break;
    ledger_->remove(*piece->bytes);
    piece->bytes.reset();
    piece_sent_bytes_ = 0;
    ++pieces_sent_;
  }
  drop_sent();
}

// Waits until half of the memory is sent, so that each byte moves about once.
void OutputQueue::drop_sent() {
  if (empty() && own_bytes() > 2 * kQueueSpareBytes) return clear();
  const size_t sent = own_sent_ + pieces_sent_ * sizeof(Piece);
  if (2 * sent < own_.size() + pieces_.size() * sizeof(Piece)) return;
  pieces_.erase(pieces_.begin(), pieces_.begin() + static_cast<ptrdiff_t>(pieces_sent_));
  for (Piece& piece : pieces_) piece.position -= own_sent_;
  own_.erase(0, own_sent_);
  own_sent_ = pieces_sent_ = 0;
}

void OutputQueue::clear() {
  for (size_t i = pieces_sent_; i < pieces_.size(); ++i) ledger_->remove(*pieces_[i].bytes);
  std::vector<Piece>().swap(pieces_);
  std::string().swap(own_);
  own_sent_ = pieces_sent_ = piece_sent_bytes_ = size_ = 0;
}

size_t OutputQueue::shared_bytes() const {
  size_t bytes = 0;
  for (size_t i = pieces_sent_; i < pieces_.size(); ++i) {
    bytes += ledger_->share_of(*pieces_[i].bytes);
  }
  return bytes;
}

}  // namespace kvorum::grpc
