#include "benchmarks/load/command_step.h"

#include <array>
#include <charconv>

#include "base/check.h"
#include "base/splitmix64.h"

namespace kvorum::benchmarks {
namespace {

size_t read_count(std::istream& input) {
  size_t count = 0;
  if (!(input >> count)) die("the job is malformed: a number is missing");
  return count;
}

std::string read_blob(std::istream& input) {
  std::string bytes(read_count(input), '\0');
  input.ignore();
  if (!input.read(bytes.data(), static_cast<std::streamsize>(bytes.size()))) {
    die("the job is malformed: it ends inside a text");
  }
  return bytes;
}

void append_digits(std::string& out, uint64_t number, size_t width) {
  std::array<char, 20> digits;
  const char* end = std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr;
  const auto length = static_cast<size_t>(end - digits.data());
  if (length < width) out.append(width - length, '0');
  out.append(digits.data(), length);
}

}  // namespace

StepCommand::StepCommand(std::istream& input) : expected_(read_blob(input)) {
  segments_.resize(read_count(input));
  for (Segment& segment : segments_) {
    segment.is_word = read_count(input) != 0;
    segment.parts.resize(read_count(input));
    for (Part& part : segment.parts) {
      part.text = read_blob(input);
      input >> part.source >> part.modulus >> part.offset;
      part.width = read_count(input);
    }
  }
}

void StepCommand::append(std::string& out, const StepNumbers& numbers, uint64_t& seed) {
  for (const Segment& segment : segments_) {
    if (!segment.is_word) {
      for (const Part& part : segment.parts) out += part.text;
      continue;
    }
    word_.clear();
    for (const Part& part : segment.parts) append_part(word_, part, numbers, seed);
    out += '$';
    append_digits(out, word_.size(), 0);
    out.append("\r\n").append(word_).append("\r\n");
  }
}

void StepCommand::append_part(std::string& out, const Part& part, const StepNumbers& numbers,
                              uint64_t& seed) {
  out += part.text;
  uint64_t number = 0;
  switch (part.source) {
    case 'r':
      number = numbers.random;
      break;
    case 'i':
      number = numbers.counter;
      break;
    case 'c':
      number = numbers.connection;
      break;
    case 'u':
      number = splitmix64(seed);
      break;
    default:
      return;
  }
  if (part.modulus != 0) number %= part.modulus;
  append_digits(out, number + part.offset, part.width);
}

bool StepCommand::accepts(std::string_view head) const {
  if (expected_.empty()) return head != "$-1" && head != "*-1" && head != "*0";
  return expected_ == "?" || head == expected_;
}

}  // namespace kvorum::benchmarks
