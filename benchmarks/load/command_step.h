// StepCommand: a request of command_load, encoded in advance except for the numbers that vary.
// Used by one thread. benchmarks/scenarios/steps.py writes the format:
//   command = blob(expected reply) count segment*
//   segment = is_word count part*
//   part    = blob(text) source modulus offset width
//   blob    = length ":" bytes
#pragma once

#include <cstddef>
#include <cstdint>
#include <istream>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::benchmarks {

// The numbers that all commands of one step share.
struct StepNumbers {
  uint64_t random = 0;
  uint64_t counter = 0;
  uint64_t connection = 0;
};

class StepCommand {
 public:
  // Ends the program if the input is malformed.
  explicit StepCommand(std::istream& input);

  void append(std::string& out, const StepNumbers& numbers, uint64_t& seed);

  // `head` is the first line of a reply that has no error. The expected reply is that line, "?" for
  // any, or empty for any but a null and an empty array.
  bool accepts(std::string_view head) const;

 private:
  // Text, and then `source % modulus + offset` with at least `width` digits.
  struct Part {
    std::string text;
    char source = '-';     // r, i, c: of StepNumbers; u: a new random number; -: no number
    uint64_t modulus = 0;  // 0: none
    uint64_t offset = 0;
    size_t width = 0;
  };

  struct Segment {
    bool is_word = false;  // becomes a bulk string; other segments are RESP already
    std::vector<Part> parts;
  };

  static void append_part(std::string& out, const Part& part, const StepNumbers& numbers,
                          uint64_t& seed);

  std::string expected_;
  std::vector<Segment> segments_;
  std::string word_;
};

}  // namespace kvorum::benchmarks
