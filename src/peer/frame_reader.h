// FrameReader: splits the input of one connection into frames. hiredis (0.14 or 1.x) parses them,
// and the reader refuses anything nested, null, negative or too large. Memory is only used for
// bytes that have arrived. A long word is copied as it arrives, so no call takes long. Any thread.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

struct redisReader;

namespace kvorum::peer {

struct FrameLimits {
  size_t bytes_max = 0;  // the whole frame, headers included
  size_t words_max = 0;
};

//   frame  = "*" count CRLF bulk*              kWords: everything that is not a line
//          | bulk                              kText: only other servers send it
//          | "+" line CRLF | "-" line CRLF     kStatus, kError: an answer in a handshake
//   bulk   = "$" size CRLF byte*size CRLF
struct Frame {
  enum class Kind { kWords, kText, kStatus, kError };
  Kind kind = Kind::kWords;
  // Exactly one for a text or a line, at least one for words.
  std::vector<std::string> words;
};

class FrameReader {
 public:
  explicit FrameReader(FrameLimits limits);
  ~FrameReader();
  FrameReader(const FrameReader&) = delete;
  FrameReader& operator=(const FrameReader&) = delete;

  // Only between frames.
  void set_limits(FrameLimits limits) { limits_ = limits; }

  // The first frame in `input`, which is `frame_bytes()` long; nothing while it is incomplete.
  // The reader reads ahead: `input` must start with the input of the previous call, without the
  // frame that it returned. After an error the stream can't be continued.
  Result<std::optional<Frame>> next(std::string_view input);
  size_t frame_bytes() const { return frame_bytes_; }
  // After an incomplete frame: the minimum length of input that completes it.
  size_t wanted_bytes() const { return wanted_bytes_; }
  // After an incomplete frame: how many bytes the caller must now take from the front of its input.
  // More than 0 only while a long word arrives. Calling this is optional.
  size_t release_input();
  // After an incomplete frame: whether a word of a MiB or more is arriving.
  bool reads_huge_word() const;

 private:
  struct FreeReader {
    void operator()(redisReader* reader) const;
  };
  struct Callbacks;

  // hiredis calls these for each part of the frame. False refuses the frame.
  bool take_count(size_t count);
  bool take_string(int type, std::string_view text);
  size_t offset_of(const char* buffered) const;
  // Whether the frame can stay within its limit if `words_left` more words follow `end`.
  bool fits(size_t end, size_t words_left) const;
  Result<size_t> input_needed(std::string_view part);
  bool collect_long_word(std::string_view input);
  std::string explain_failure(char part_type) const;

  FrameLimits limits_;
  std::unique_ptr<redisReader, FreeReader> reader_;
  Frame frame_;
  size_t words_left_ = 0;  // that the frame's header has announced
  std::string refusal_;    // why a count or string was refused
  // A word that is collected here instead of by hiredis, with the two bytes after it.
  struct LongWord {
    size_t begin = 0;
    size_t end = 0;
    std::string bytes;
  };
  std::optional<LongWord> long_word_;
  // Offsets in the frame: the input begins at released_, frame_ contains everything before parsed_,
  // and hiredis or long_word_ has everything before fed_.
  size_t released_ = 0;
  size_t parsed_ = 0;
  size_t fed_ = 0;
  size_t frame_bytes_ = 0;
  size_t wanted_bytes_ = 0;
};

}  // namespace kvorum::peer
