// ReplyBody: a reply that is being built, within the memory budget of its port. It consists of
// pieces, which go to the connection without being copied. Once the budget has refused it, it is
// empty and ignores further text. For the loop's thread.
#pragma once

#include <cstddef>
#include <list>
#include <string>
#include <string_view>

#include "net/memory_holders.h"

namespace kvorum::net {

class Connection;

inline constexpr std::string_view kReplyDoesNotFit =
    "the reply does not fit into server.max_pending_bytes, which all clients share: try again, "
    "ask for less, or raise the limit";

class ReplyBody {
 public:
  explicit ReplyBody(MemoryHolders& port, MemoryClaim::Share share = MemoryClaim::Share::kHalf)
      : claim_(port, share) {}

  // Append here, and call fits() after each element. Only the text since that call and the byte
  // before it are certain to be still here.
  std::string& text() { return text_; }
  // Counts the text so far. False if the reply has been refused.
  bool fits() { return absorb(text_); }
  // The same for a writer that has a text of its own. Pass the end of that text to append().
  bool absorb(std::string& text);
  bool append(std::string bytes);
  // Refuses the reply now if `bytes` more, which are certain to come, would not fit.
  bool expect(size_t bytes);

  bool is_refused() const { return refused_; }
  size_t size() const { return piece_bytes_ + text_.size(); }
  // Removes and returns the first piece. Empty at the end.
  std::string take_piece();
  // The connection counts the bytes from now on. Of a refused reply, this sends the text that was
  // appended after the last call of fits().
  void send_to(Connection& connection);

 private:
  bool add_piece(std::string piece);
  bool claim(size_t bytes);

  MemoryClaim claim_;
  std::list<std::string> pieces_;
  size_t piece_bytes_ = 0;
  std::string text_;
  bool refused_ = false;
};

}  // namespace kvorum::net
