// HeldReplies: replies that are ready while earlier writes of the connection are still in flight,
// such as the QUEUED of a pipelined transaction. Each is sent after the write before it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <string>

namespace kvorum::server {

class HeldReplies {
 public:
  // Where to append a reply that follows so many unanswered writes.
  std::string& behind(uint32_t writes) {
    const uint64_t write = answered_ + writes;
    if (runs_.empty() || runs_.back().write != write) runs_.push_back({write, {}});
    return runs_.back().text;
  }
  // Whether further commands should wait instead.
  bool is_full() const { return !runs_.empty() && runs_.back().text.size() > kRunBytesMax; }
  // Call this after the reply to a write was appended to `out`.
  void write_answered(std::string& out) {
    if (runs_.empty() || runs_.front().write != ++answered_) return;
    out.append(runs_.front().text);
    runs_.pop_front();
  }

 private:
  static constexpr size_t kRunBytesMax = 16 << 10;

  struct Run {
    uint64_t write = 0;  // the value of `answered_` at which it is due
    std::string text;
  };
  std::list<Run> runs_;
  uint64_t answered_ = 0;  // only counts while there are runs
};

}  // namespace kvorum::server
