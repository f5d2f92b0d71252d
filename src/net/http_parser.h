// HttpParser: finds the requests in a connection's input, as RFC 9112 frames them. Boost.Beast does
// the parsing; this class adds limits, and refuses what two parsers could frame differently. The
// result does not depend on how the input is cut into pieces. No I/O; used by one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace kvorum::net {

struct HttpRequest {
  // `name` is in lower case. Empty if the header is missing.
  std::string_view header(std::string_view name) const;

  std::string_view method;  // refers to a literal
  // Both are still percent-encoded.
  std::string path;
  std::string query;
  // The values of a repeated header are joined with commas. Trailers are dropped.
  std::map<std::string, std::string, std::less<>> headers;
  std::string body;
};

// What the head of a request says about the connection.
struct HttpFraming {
  bool version_1_0 = false;
  bool head_method = false;
  bool keep_alive = false;
  bool expects_continue = false;
};

struct HttpError {
  int status = 0;
  std::string_view message;  // a literal that needs no escaping in JSON
};

struct HttpReplyHead {
  int status = 0;
  size_t body_bytes = 0;  // by Content-Length
  // Without Content-Length, Connection and Date.
  std::vector<std::pair<std::string, std::string>> headers{};
  bool keep_alive = false;
};

inline constexpr size_t kReplyHeadBytesMax = size_t{64} << 10;

// `text` ends with the empty line. Fails if the head is malformed or too long.
std::optional<HttpReplyHead> parse_reply_head(std::string_view text);

// The reason phrase of a status.
std::string_view http_reason(int status);

class HttpParser {
 public:
  // For the head, a line that starts a chunk, and the trailers.
  static constexpr size_t kHeadBytesMax = size_t{16} << 10;
  static constexpr size_t kBodyBytesMax = size_t{1} << 20;

  enum class Progress : uint8_t { kHead, kBody, kComplete, kFailed };

  // The error for a longer body names the default limit.
  explicit HttpParser(uint64_t body_bytes_max = kBodyBytesMax);
  ~HttpParser();
  HttpParser(const HttpParser&) = delete;
  HttpParser& operator=(const HttpParser&) = delete;

  // Returns how much it has consumed, which never extends beyond the current request. The next call
  // must begin with the rest.
  size_t parse(std::string_view input);
  Progress progress() const { return progress_; }

  // Both are valid from kBody on. After a failure, only `head_method` is.
  HttpRequest& request() { return request_; }
  const HttpFraming& framing() const { return framing_; }
  const HttpError& error() const { return error_; }
  // The memory of the request so far, even if the caller has moved it away.
  size_t held_bytes() const { return head_.size() + field_bytes_ + body_bytes_; }

  // The body is still checked, but not kept.
  void discard_body();
  // Frees the request, and begins the next one.
  void reset();

 private:
  class Message;

  size_t gather_head(std::string_view input);
  void parse_head();
  void check_head();
  size_t parse_body(std::string_view input);
  void refuse(HttpError error);

  const uint64_t body_bytes_max_;
  Progress progress_ = Progress::kHead;
  std::string head_;  // its complete lines, each with CR LF
  size_t line_bytes_ = 0;
  bool irregular_ = false;  // a line ended without CR, or was folded
  std::unique_ptr<Message> message_;
  HttpRequest request_;
  HttpFraming framing_;
  HttpError error_;
  size_t field_bytes_ = 0;
  size_t body_bytes_ = 0;
  bool keeps_body_ = true;
};

}  // namespace kvorum::net
