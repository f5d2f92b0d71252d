// etcd's API through the JSON gateway, over HTTP/1.1. A JSON library would take longer to read a
// large range than the server takes to write it. So this only scans for the names of fields, which
// is enough because the strings of a successful response contain no quotes.
#include <fmt/format.h>

#include <algorithm>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <charconv>
#include <iterator>
#include <limits>
#include <optional>
#include <utility>

#include "base/check.h"
#include "benchmarks/load/etcd/link.h"
#include "net/base64.h"

namespace kvorum::benchmarks {
namespace {

namespace http = boost::beast::http;

constexpr size_t kErrorBytesMax = 300;

std::string json_of(const Request& request) {
  const std::string key = net::encode_base64(request.key);
  const std::string end = net::encode_base64(request.range_end);
  const std::string value = net::encode_base64(request.value);
  switch (request.method) {
    case Method::kPut:
      return fmt::format(R"({{"key":"{}","value":"{}","lease":"{}"}})", key, value, request.lease);
    case Method::kRange:
      return fmt::format(R"({{"key":"{}","range_end":"{}","limit":"{}","revision":"{}"}})", key,
                         end, request.limit, request.revision);
    case Method::kDeleteRange:
      return fmt::format(R"({{"key":"{}"}})", key);
    case Method::kUpdate:
      return fmt::format(R"({{"compare":[{{"target":"MOD","key":"{0}","mod_revision":"{1}"}}],)"
                         R"("success":[{{"request_put":{{"key":"{0}","value":"{2}"}}}}],)"
                         R"("failure":[{{"request_range":{{"key":"{0}"}}}}]}})",
                         key, request.revision, value);
    case Method::kCompact:
      return fmt::format(R"({{"revision":"{}"}})", request.revision);
    case Method::kLeaseGrant:
      return fmt::format(R"({{"TTL":"{}"}})", request.ttl_s);
    case Method::kLeaseKeepAlive:
    case Method::kLeaseTimeToLive:
    case Method::kLeaseRevoke:
      return fmt::format(R"({{"ID":"{}"}})", request.lease);
    case Method::kStatus:
    case Method::kMemberList:
      return "{}";
    case Method::kWatch:
      return fmt::format(R"({{"create_request":{{"key":"{}","range_end":"{}",)"
                         R"("start_revision":"{}","prev_kv":true}}}})",
                         key, end, request.revision);
    case Method::kPutMany:
      break;
  }
  die("{} needs gRPC", names_of(request.method).name);
}

// Calls `visit` with each field's name, and with its string or else the first byte of its value.
template <class Visit>
void scan_fields(std::string_view text, const Visit& visit) {
  const auto take_string = [&text] {
    const size_t end = text.find('"', 1);
    if (end == std::string_view::npos) die("a string in a JSON response does not end");
    const std::string_view content = text.substr(1, end - 1);
    text.remove_prefix(end + 1);
    return content;
  };
  const auto skip_to = [&text](size_t at) { text.remove_prefix(std::min(at, text.size())); };
  for (skip_to(text.find('"')); !text.empty(); skip_to(text.find('"'))) {
    const std::string_view name = take_string();
    if (!text.starts_with(':')) continue;  // an element of an array
    skip_to(text.find_first_not_of(": "));
    visit(name, text.starts_with('"') ? take_string() : text.substr(0, 1));
  }
}

// 0 if it is no number of that type.
int64_t number_in(std::string_view text) {
  int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

Reply reply_of(Method method, std::string_view json) {
  Reply reply{.method = method};
  bool is_previous = false;
  std::string_view key;
  std::string_view first_key;
  std::string_view last_key;
  scan_fields(json, [&](std::string_view name, std::string_view value) {
    if (name == "key") {
      key = value;
      if (is_previous) return;
      if (reply.pairs++ == 0) first_key = key;
      last_key = key;
    } else if (name == "value") {
      if (value.starts_with(key)) ++reply.own_values;
      reply.value_bytes += (value.find_last_not_of('=') + 1) * 3 / 4;
    } else if (name == "mod_revision" && !is_previous) {
      reply.last_mod_revision = number_in(value);
      if (reply.first_mod_revision == 0) reply.first_mod_revision = reply.last_mod_revision;
    } else if (name == "kv" || name == "prev_kv") {
      is_previous = name == "prev_kv";
    } else if (name == "revision") {
      reply.revision = std::max(reply.revision, number_in(value));
    } else if (name == "count" || name == "deleted") {
      reply.count = number_in(value);
    } else if (name == "clientURLs") {
      ++reply.count;
    } else if (name == "succeeded" || name == "created" || name == "leader") {
      reply.succeeded = value != "f" && value != "0";
    } else if (name == "ID") {
      reply.lease = number_in(value);
    } else if (name == "TTL") {
      reply.ttl_s = number_in(value);
    } else if (name == "error" || name == "canceled") {
      reply.error = json.substr(0, kErrorBytesMax);
    }
  });
  reply.first_key = net::decode_base64(first_key).value_or("");
  reply.last_key = net::decode_base64(last_key).value_or("");
  return reply;
}

class JsonLink final : public Link {
 public:
  void call(const Request& request) override {
    CHECK(!parser_, "a stream of requests needs gRPC");
    method_ = request.method;
    is_stream_ = request.is_stream;
    const std::string body = json_of(request);
    fmt::format_to(std::back_inserter(output_),
                   "POST {} HTTP/1.1\r\nHost: etcd\r\nContent-Type: application/json\r\n"
                   "Content-Length: {}\r\n\r\n",
                   names_of(method_).json_path, body.size());
    output_ += body;
    parser_.emplace(
        http::response<http::string_body>(http::status::ok, 11, std::move(spare_body_)));
    parser_->eager(true);
    parser_->body_limit(std::numeric_limits<uint64_t>::max());
  }

  void receive(std::string_view input, std::vector<Reply>& replies) override {
    if (!parser_) die("the server has sent a response without a request");
    parse(input);
    std::string& body = parser_->get().body();
    const bool is_ok = parser_->get().result() == http::status::ok;
    if (is_stream_ && is_ok) take_lines(body, replies);
    if (!parser_->is_done()) return;
    if (is_stream_ || !is_ok) {
      const auto status = parser_->get().result_int();
      const std::string error = fmt::format("HTTP {}: {}", status, body.substr(0, kErrorBytesMax));
      replies.push_back({.method = method_, .error = error});
    } else {
      replies.push_back(reply_of(method_, body));
    }
    spare_body_ = std::move(body);
    spare_body_.clear();
    parser_.reset();
  }

  void take_output(std::string& out) override {
    out += output_;
    output_.clear();
  }

 private:
  void parse(std::string_view input) {
    const bool continues = !unparsed_.empty();
    if (continues) input = unparsed_.append(input);
    while (!input.empty() && !parser_->is_done()) {
      boost::beast::error_code error;
      input.remove_prefix(parser_->put(boost::asio::buffer(input.data(), input.size()), error));
      if (error == http::error::need_more) break;
      if (error) die("a response is not HTTP/1.1: {}", error.message());
    }
    unparsed_ = std::string(input);
  }

  void take_lines(std::string& body, std::vector<Reply>& replies) const {
    size_t begin = 0;
    for (size_t end = 0; (end = body.find('\n', begin)) != std::string::npos; begin = end + 1) {
      replies.push_back(reply_of(method_, std::string_view(body).substr(begin, end - begin)));
    }
    body.erase(0, begin);
  }

  Method method_ = Method::kPut;
  bool is_stream_ = false;
  std::optional<http::response_parser<http::string_body>> parser_;  // during a call
  std::string spare_body_;                                          // keeps its memory
  std::string unparsed_;
  std::string output_;
};

}  // namespace

std::unique_ptr<Link> new_json_link() {
  return std::make_unique<JsonLink>();
}

}  // namespace kvorum::benchmarks
