#include "net/reply_body.h"

#include <memory>
#include <utility>

#include "net/connection.h"

namespace kvorum::net {

namespace {

constexpr size_t kPieceBytes = MemoryClaim::kSmallBytes;
// With room for the element that fills the piece.
constexpr size_t kPieceRoomBytes = kPieceBytes + kPieceBytes / 32;

}  // namespace

// The last byte stays, because writers of lists look at it to place their commas.
bool ReplyBody::absorb(std::string& text) {
  if (refused_) text.clear();
  if (text.size() <= kPieceBytes) return !refused_;
  std::string piece = std::exchange(text, {});
  text.reserve(kPieceRoomBytes);
  text += piece.back();
  piece.pop_back();
  return add_piece(std::move(piece));
}

bool ReplyBody::append(std::string bytes) {
  if (bytes.size() > kPieceBytes) {
    return add_piece(std::exchange(text_, {})) && add_piece(std::move(bytes));
  }
  text_.empty() ? text_.swap(bytes) : static_cast<void>(text_.append(bytes));
  return fits();
}

bool ReplyBody::expect(size_t bytes) {
  return claim(size() + bytes) && claim(piece_bytes_);
}

bool ReplyBody::add_piece(std::string piece) {
  if (!claim(piece_bytes_ + piece.size())) return false;
  if (piece.capacity() > piece.size() + piece.size() / 8) piece.shrink_to_fit();
  piece_bytes_ += piece.size();
  if (!piece.empty()) pieces_.push_back(std::move(piece));
  return true;
}

bool ReplyBody::claim(size_t bytes) {
  if (!refused_ && claim_.resize(bytes)) return true;
  refused_ = true;
  pieces_.clear();
  piece_bytes_ = 0;
  std::string().swap(text_);
  return false;
}

std::string ReplyBody::take_piece() {
  if (pieces_.empty()) return std::exchange(text_, {});
  std::string piece = std::move(pieces_.front());
  pieces_.pop_front();
  piece_bytes_ -= piece.size();
  claim(piece_bytes_);
  return piece;
}

void ReplyBody::send_to(Connection& connection) {
  while (!pieces_.empty())
    connection.send_shared(std::make_shared<const std::string>(take_piece()));
  connection.send(take_piece());
  connection.count_held();
}

}  // namespace kvorum::net
