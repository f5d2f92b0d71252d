//   export = "[" { "{" "key": string, "flags": number, "value": base64 or null "}" } "]"
#include <strings.h>

#include <istream>
#include <new>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/parse_number.h"
#include "cli/import/file/formats.h"
#include "cli/printing.h"
#include "net/base64.h"

namespace kvorum::import {

namespace {

// Consul allows 512 KiB by default.
constexpr uint64_t kConsulEntryBytesMax = 64 << 20;

// Feeds the parser, and takes its events. Both end at the first failure.
class ConsulExport final : public std::streambuf, public nlohmann::json::json_sax_t {
 public:
  ConsulExport(Input& input, const std::function<Status(ConsulKey)>& visit)
      : input_(input), visit_(visit) {}

  const Status& status() const { return status_; }
  // Reads on without the parser, to find out whether the current string exceeds the limit.
  void skip_string() {
    for (int_type byte = 0; byte != '"' && byte != traits_type::eof();) byte = sbumpc();
  }

  bool null() override { return expect(depth_ >= 2); }
  bool boolean(bool) override { return other_value(); }
  bool number_integer(number_integer_t) override { return other_value(); }
  bool number_float(number_float_t, const string_t& text) override {
    if (!is_in("flags")) return other_value();
    return take_flags(
        std::string_view(text).substr(0, text.size() - (text.ends_with(".0") ? 2 : 0)));
  }
  bool binary(binary_t&) override { return other_value(); }
  bool number_unsigned(number_unsigned_t number) override {
    if (!is_in("flags")) return other_value();
    entry_.flags = number;
    return true;
  }
  bool string(string_t& text) override {
    if (is_in("flags")) return take_flags(text);
    if (is_in("key")) entry_.key.swap(text);
    if (is_in("value")) encoded_.swap(text);
    return expect(depth_ >= 2);
  }
  bool key(string_t& text) override {
    if (depth_ == 2) member_ = text;
    return true;
  }
  bool start_array(size_t) override { return (depth_ == 0 || other_value()) && descend(); }
  bool start_object(size_t) override { return (depth_ == 1 || other_value()) && descend(); }
  bool end_array() override { return --depth_ >= 0; }
  bool end_object() override { return --depth_ > 1 || end_entry(); }
  bool parse_error(size_t position, const std::string&, const nlohmann::json::exception&) override {
    return stop(fail("is damaged: its JSON is invalid or incomplete at byte {}", position));
  }

 private:
  int_type underflow() override {
    const Result<std::string_view> bytes = input_.read(kRecognisedBytes);
    if (!bytes) stop(fail("cannot be read: {}", bytes.error().message));
    if (input_.offset() - entry_at_ > kConsulEntryBytesMax) {
      stop(fail("has an entry of more than {} bytes", kConsulEntryBytesMax));
    }
    if (!status_ || bytes->empty()) return traits_type::eof();
    char* const begin = const_cast<char*>(bytes->data());
    setg(begin, begin, begin + bytes->size());
    return traits_type::to_int_type(*begin);
  }

  bool is_in(const char* name) const {
    return depth_ == 2 && strcasecmp(member_.c_str(), name) == 0;
  }
  bool other_value() {
    if (is_in("flags")) return take_flags("");
    return expect(depth_ >= 2 && !is_in("key") && !is_in("value"));
  }
  // Other tools may have written the number as "42" or 42.0.
  bool take_flags(std::string_view digits) {
    return parse_number(digits, entry_.flags) ||
           stop(fail("has invalid flags in its entry {}: write a whole number from 0 to {}",
                     entries_ + 1, UINT64_MAX));
  }
  bool descend() { return expect(++depth_ < 64); }

  bool expect(bool valid) {
    return valid || stop(fail("is JSON, but its entry {} is not as `consul kv export` prints it",
                              entries_ + 1));
  }

  bool stop(Status why) {
    if (status_) status_ = std::move(why);
    return status_.has_value();
  }

  bool end_entry() {
    if (!expect(!entry_.key.empty())) return false;
    const bool is_padded = encoded_.size() % 4 == 0 && !encoded_.ends_with("===");
    std::optional<std::string> value = net::decode_base64(std::exchange(encoded_, {}));
    if (!value || !is_padded) {
      return stop(fail("is damaged: the value of {} is not in base64",
                       cli::printable(entry_.key.substr(0, 200))));
    }
    entry_.value = std::move(*value);
    entry_at_ = input_.offset();
    ++entries_;
    return stop(visit_(std::exchange(entry_, {})));
  }

  Input& input_;
  const std::function<Status(ConsulKey)>& visit_;
  Status status_;
  int depth_ = 0;
  std::string member_;
  ConsulKey entry_;
  std::string encoded_;
  uint64_t entry_at_ = 0;
  uint64_t entries_ = 0;
};

}  // namespace

Status read_consul_export(Input& input, const std::function<Status(ConsulKey)>& visit) {
  ConsulExport reader(input, visit);
  std::istream stream(&reader);
  try {
    nlohmann::json::sax_parse(stream, static_cast<nlohmann::json::json_sax_t*>(&reader));
  } catch (const std::bad_alloc&) {
    // The parser holds several copies of a string, so memory can run out before the limit is
    // reached. More memory would not help with such an entry.
    reader.skip_string();
    if (reader.status()) throw;
  }
  return reader.status();
}

}  // namespace kvorum::import
