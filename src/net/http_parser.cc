#include "net/http_parser.h"

// Beast 1.74 asserts that an empty chunked body does not arrive in pieces, yet parses it correctly.
#define BOOST_DISABLE_ASSERTS
#include <algorithm>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/status.hpp>
#include <cctype>
#include <utility>

#include "base/letter_case.h"

namespace kvorum::net {

namespace {

namespace beast = boost::beast;

constexpr std::string_view kHttpMethods[] = {"GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS"};
// A node of the map of headers.
constexpr size_t kFieldOverheadBytes = 128;

constexpr HttpError kBadHead{400, "malformed request line or header; see RFC 9112"};
constexpr HttpError kBadLength{
    400, "unclear length; send either one Content-Length or Transfer-Encoding: chunked"};
constexpr HttpError kBadChunk{400, "malformed or overlong chunk line or trailer; see RFC 9112"};
constexpr HttpError kTwoHosts{400, "several hosts; send one Host header"};
constexpr HttpError kLongBody{413, "the body is larger than 1 MiB; use a Redis client for it"};
constexpr HttpError kLongTarget{414, "the URL is longer than 16 KiB; shorten it"};
constexpr HttpError kBadExpect{417, "unknown expectation; only 100-continue is supported"};
constexpr HttpError kLongHead{431, "the headers are longer than 16 KiB; send fewer"};
constexpr HttpError kBadMethod{501, "unknown method; use GET, HEAD, POST, PUT, DELETE or OPTIONS"};
constexpr HttpError kBadCoding{501, "unknown transfer coding; only chunked is supported"};
constexpr HttpError kBadVersion{505, "unknown protocol version; use HTTP/1.1"};

std::string_view std_view(beast::string_view text) {
  return {text.data(), text.size()};
}

HttpError explain(const beast::error_code& code, const HttpError& otherwise) {
  using beast::http::error;
  if (code == error::body_limit) return kLongBody;
  if (code == error::bad_content_length || code == error::bad_transfer_encoding) return kBadLength;
  return otherwise;
}

// Removes the scheme and the authority from a target in absolute form, and returns the authority.
std::string_view take_authority(std::string_view& target) {
  const size_t scheme = target.find("://");
  if (target.starts_with('/') || scheme == std::string_view::npos) return {};
  target.remove_prefix(scheme + 3);
  const std::string_view authority = target.substr(0, target.find_first_of("/?#"));
  target.remove_prefix(authority.size());
  return authority;
}

}  // namespace

std::optional<HttpReplyHead> parse_reply_head(std::string_view text) {
  using beast::http::field;
  beast::http::response_parser<beast::http::empty_body> parser;
  parser.header_limit(kReplyHeadBytesMax);
  parser.skip(true);  // the body
  beast::error_code code;
  parser.put(boost::asio::const_buffer(text.data(), text.size()), code);
  if (code || parser.get().result_int() == 0) return std::nullopt;
  HttpReplyHead head{.status = static_cast<int>(parser.get().result_int()),
                     .body_bytes = parser.content_length().value_or(0),
                     .keep_alive = parser.keep_alive()};
  for (const auto& header : parser.get()) {
    const field name = header.name();
    if (name == field::content_length || name == field::connection || name == field::date) continue;
    head.headers.emplace_back(std_view(header.name_string()), std_view(header.value()));
  }
  return head;
}

std::string_view http_reason(int status) {
  return std_view(beast::http::obsolete_reason(static_cast<beast::http::status>(status)));
}

std::string_view HttpRequest::header(std::string_view name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? std::string_view() : found->second;
}

// Beast's parser for one request. It passes what it finds to the owner.
class HttpParser::Message final : public beast::http::basic_parser<true> {
 public:
  explicit Message(HttpParser& owner) : owner_(owner) {
    header_limit(4 * kHeadBytesMax);  // gather_head() has a lower one, which omits line ends
    body_limit(owner.body_bytes_max_);
  }

  size_t feed(std::string_view bytes, beast::error_code& code) {
    return put(boost::asio::const_buffer(bytes.data(), bytes.size()), code);
  }

  std::string authority;  // of a target in absolute form

 private:
  using Text = beast::string_view;
  using Code = beast::error_code;

  void on_request_impl(beast::http::verb, Text method, Text text, int version, Code&) override {
    HttpRequest& request = owner_.request_;
    const auto* known = std::ranges::find(kHttpMethods, std_view(method));
    if (known != std::end(kHttpMethods)) request.method = *known;
    owner_.framing_.version_1_0 = version == 10;
    std::string_view target = std_view(text);
    authority = take_authority(target);
    target = target.substr(0, target.find('#'));
    const size_t mark = target.find('?');
    request.path = target.substr(0, mark);
    if (request.path.empty()) request.path.push_back('/');
    if (mark != std::string_view::npos) request.query = target.substr(mark + 1);
    owner_.field_bytes_ += text.size();
  }

  void on_field_impl(beast::http::field, Text name, Text value, Code&) override {
    if (owner_.progress_ != Progress::kHead) return;
    const auto [place, first] =
        owner_.request_.headers.try_emplace(lower_case(std_view(name)), std_view(value));
    if (!first) place->second.append(", ").append(std_view(value));
    owner_.field_bytes_ += name.size() + value.size() + (first ? kFieldOverheadBytes : 0);
  }

  size_t on_body_impl(Text bytes, Code&) override {
    if (owner_.keeps_body_) {
      owner_.request_.body.append(std_view(bytes));
      owner_.body_bytes_ += bytes.size();
    }
    return bytes.size();
  }

  // Beast allows any byte in a quoted extension, but a proxy may take LF for the end of the line.
  void on_chunk_header_impl(uint64_t, Text extensions, Code& code) override {
    const auto is_control = [](unsigned char c) { return (c < ' ' && c != '\t') || c == 0x7f; };
    if (std::ranges::any_of(std_view(extensions), is_control)) {
      code = beast::http::error::bad_chunk_extension;
    }
  }

  size_t on_chunk_body_impl(uint64_t, Text bytes, Code& code) override {
    return on_body_impl(bytes, code);
  }
  void on_response_impl(int, Text, int, Code&) override {}
  void on_header_impl(Code&) override {}
  void on_body_init_impl(const boost::optional<uint64_t>&, Code&) override {}
  void on_finish_impl(Code&) override {}

  HttpParser& owner_;
};

HttpParser::HttpParser(uint64_t body_bytes_max) : body_bytes_max_(body_bytes_max) {}
HttpParser::~HttpParser() = default;

size_t HttpParser::parse(std::string_view input) {
  size_t used = progress_ == Progress::kHead ? gather_head(input) : 0;
  if (progress_ == Progress::kBody) used += parse_body(input.substr(used));
  return used;
}

// RFC 9112 2.2: empty lines before a request are ignored, and a line of the head may end with LF
// alone. Beast allows neither.
size_t HttpParser::gather_head(std::string_view input) {
  size_t used = 0;
  while (progress_ == Progress::kHead) {
    const size_t end = input.find('\n', used);
    std::string_view line = input.substr(used, end - used);
    const bool has_return = line.ends_with('\r');
    if (has_return) line.remove_suffix(1);
    if (head_.empty()) framing_.head_method = line.starts_with("HEAD ");
    if (line_bytes_ + line.size() > kHeadBytesMax) {
      refuse(head_.empty() ? kLongTarget : kLongHead);
    } else if (end == std::string_view::npos) {
      break;
    } else {
      used = end + 1;
      if (line.empty() && head_.empty()) continue;
      irregular_ |= !has_return || line.starts_with(' ') || line.starts_with('\t');
      line_bytes_ += line.size();
      head_.append(line).append("\r\n");
      if (line.empty()) parse_head();
    }
  }
  return used;
}

void HttpParser::parse_head() {
  const std::string head = std::exchange(head_, {});
  message_ = std::make_unique<Message>(*this);
  beast::error_code code;
  const size_t used = message_->feed(head, code);
  if (code == beast::http::error::bad_version && head.find(" HTTP/2.0\r\n") < head.find('\n')) {
    return refuse(kBadVersion);
  }
  if (code || used != head.size()) return refuse(explain(code, kBadHead));
  progress_ = message_->is_done() ? Progress::kComplete : Progress::kBody;
  // A proxy may have read an irregular head differently, so nothing that follows can be trusted.
  framing_.keep_alive = message_->keep_alive() && !irregular_;
  check_head();
}

void HttpParser::check_head() {
  auto& headers = request_.headers;
  // RFC 9112 6.1 and 6.3. Beast takes a request with an unknown coding for one without a body.
  if (headers.contains("transfer-encoding")) {
    if (!message_->chunked() || framing_.version_1_0 || headers.contains("content-length")) {
      return refuse(kBadLength);
    }
    if (lower_case(request_.header("transfer-encoding")) != "chunked") return refuse(kBadCoding);
  }
  if (request_.method.empty()) return refuse(kBadMethod);
  // RFC 9112 3.2. A missing host is left to the routes, because probes often send none.
  if (request_.header("host").find(',') != std::string_view::npos) return refuse(kTwoHosts);
  if (!message_->authority.empty()) headers["host"] = message_->authority;
  if (framing_.version_1_0 || request_.header("expect").empty()) return;
  if (lower_case(request_.header("expect")) != "100-continue") return refuse(kBadExpect);
  framing_.expects_continue = true;
}

size_t HttpParser::parse_body(std::string_view input) {
  size_t used = 0;
  while (progress_ == Progress::kBody && used < input.size()) {
    // Beast has no limit for a chunk's line or the trailers, so they must fit into this window.
    const std::string_view window = input.substr(used, kHeadBytesMax);
    beast::error_code code;
    used += message_->feed(window, code);
    if (code == beast::http::error::need_more && window.size() < kHeadBytesMax) break;
    if (code) {
      refuse(explain(code, kBadChunk));
    } else if (message_->is_done()) {
      progress_ = Progress::kComplete;
    }
  }
  return used;
}

void HttpParser::refuse(HttpError error) {
  progress_ = Progress::kFailed;
  error_ = error;
}

void HttpParser::discard_body() {
  keeps_body_ = false;
  body_bytes_ = 0;
  std::string().swap(request_.body);
}

void HttpParser::reset() {
  // Assigning an empty string would keep the memory.
  std::string().swap(head_);
  const HttpRequest freed = std::exchange(request_, {});
  message_.reset();
  progress_ = Progress::kHead;
  framing_ = {};
  error_ = {};
  line_bytes_ = field_bytes_ = body_bytes_ = 0;
  irregular_ = false;
  keeps_body_ = true;
}

}  // namespace kvorum::net
