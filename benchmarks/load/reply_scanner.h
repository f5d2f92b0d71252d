// ReplyScanner: finds the ends of RESP2 replies and the errors in them. Unlike resp::ReplyParser it
// builds no values, so a large reply costs the client less than the server. Used by one thread.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace kvorum::benchmarks {

class ReplyScanner {
 public:
  // Consumes `bytes` up to the end of the next reply. Returns false if they end before it.
  bool next(std::string_view& bytes);

  // Of the reply that has just ended: its first line, and its first error at any depth, if any.
  std::string_view head() const { return head_; }
  std::string_view error() const { return error_; }

 private:
  void take_line(std::string_view line);

  size_t values_left_ = 0;  // whose first lines are still to come in this reply
  size_t bytes_left_ = 0;   // of the current bulk string, with its line end
  std::string partial_line_;
  std::string head_;
  std::string error_;
};

}  // namespace kvorum::benchmarks
