#include "checks/target.h"

#include <curl/curl.h>
#include <strings.h>

#include <algorithm>
#include <memory>

#include "net/address.h"

namespace kvorum::checks {

namespace {

constexpr uint64_t kTimeoutMsMax = 300'000;
constexpr size_t kLabelBytesMax = 512;

bool has_controls(std::string_view text) {
  return std::ranges::any_of(text,
                             [](unsigned char c) { return (c < ' ' && c != '\t') || c == 127; });
}

// RFC 9110 5.6.2.
bool is_token(std::string_view text) {
  return !text.empty() && text.find_first_of("\"(),/:;<=>?@[\\]{}") == std::string_view::npos &&
         std::ranges::all_of(text, [](unsigned char c) { return c > ' ' && c < 127; });
}

class Url {
 public:
  bool set(CURLUPart part, const std::string& text) {
    return !has_controls(text) && curl_url_set(url_.get(), part, text.c_str(), 0) == CURLUE_OK;
  }

  std::string get(CURLUPart part) const {
    char* text = nullptr;
    if (curl_url_get(url_.get(), part, &text, 0) != CURLUE_OK) return {};
    std::string copy = text;
    curl_free(text);
    return copy;
  }

  std::string bare_host() const {
    const std::string host = get(CURLUPART_HOST);
    return host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
  }

  std::string authority() const {
    const std::string port = get(CURLUPART_PORT);
    return get(CURLUPART_HOST) + (port.empty() ? "" : ":") + port;
  }

 private:
  std::unique_ptr<CURLU, void (*)(CURLU*)> url_{curl_url(), curl_url_cleanup};
};

Status aim_tcp(const client::Check& check, const client::Endpoint& endpoint, Target& target) {
  std::string text = check.target.empty() ? endpoint.text() : check.target;
  // As in Go, and so in Consul.
  if (text.rfind(':') == 0) text.insert(0, "localhost");
  const Result<net::Address> address = net::parse_address(text);
  Url url;
  if (!address || address->port == 0 || text.find_first_of("/?#@") != std::string::npos ||
      !url.set(CURLUPART_URL, "http://" + text)) {
    return fail(R"(the check has no valid address; write "tcp" as host:port)");
  }
  target.label = "TCP connect " + text;
  target.host = url.bare_host();
  target.url = url.get(CURLUPART_URL);
  return ok();
}

Status add_headers(const client::TextPairs& given, const std::string& authority, Target& target) {
  client::TextPairs defaults{{"Host", authority},
                             {"User-Agent", "kvorum health check"},
                             {"Connection", "close"},
                             // Without a value, libcurl leaves out its own header.
                             {"Content-Type", ""},
                             {"Expect", ""}};
  for (const auto& [name, value] : given) {
    if (!is_token(name) || has_controls(value)) {
      return fail("the check has an invalid header; remove line breaks, and spaces in its name");
    }
    const auto is = [own = name.c_str()](const char* other) { return strcasecmp(own, other) == 0; };
    // A wrong length would turn the body into a second request.
    if (is("Content-Length") || is("Transfer-Encoding")) continue;
    std::erase_if(defaults, [&](const auto& header) { return is(header.first.c_str()); });
    target.headers.push_back(value.empty() ? name + ";" : fmt::format("{}: {}", name, value));
  }
  for (const auto& [name, value] : defaults) {
    target.headers.push_back(fmt::format("{}: {}", name, value));
  }
  return ok();
}

Status aim_http(const client::Check& check, const client::Endpoint& endpoint, Target& target) {
  std::string text = check.target;
  if (text.starts_with('/') && !endpoint.host.empty()) {
    const bool tls = endpoint.scheme == "https" || endpoint.scheme == "wss";
    const bool bare = endpoint.kind == client::Endpoint::Kind::kIpv6 && endpoint.port == 0;
    text = fmt::format("{}://{}{}", tls ? "https" : "http",
                       bare ? fmt::format("[{}]", endpoint.host) : endpoint.text(), text);
  }
  Url url;
  const std::string scheme = url.set(CURLUPART_URL, text) ? url.get(CURLUPART_SCHEME) : "";
  if (scheme != "http" && scheme != "https") {
    return fail(
        R"(the check has no valid URL; begin "http" with http://, https:// or, for a path on the )"
        "instance's own address, with /");
  }
  target.method = check.method.empty() ? "GET" : check.method;
  if (!is_token(target.method)) return fail("the check has an invalid method; write one word");
  const std::string authority = url.authority();
  target.label =
      fmt::format("HTTP {} {}://{}{}", target.method, scheme, authority, url.get(CURLUPART_PATH));
  target.host = url.bare_host();
  if (const std::string& name = check.tls_server_name; !name.empty()) {
    if (!client::is_plain_name(name) || !url.set(CURLUPART_HOST, name)) {
      return fail(R"(the check has an invalid "tls_server_name"; write a host name)");
    }
  }
  target.url = url.get(CURLUPART_URL);
  target.body = check.body;
  target.verifies = !check.tls_skip_verify;
  return add_headers(check.headers, authority, target);
}

}  // namespace

Result<Target> Target::of(const client::Check& check, const client::Endpoint& endpoint) {
  Target target;
  const auto aim = check.kind == client::Check::Kind::kTcp ? aim_tcp : aim_http;
  if (Status valid = aim(check, endpoint, target); !valid) return tl::unexpected(valid.error());
  target.label.resize(std::min(target.label.size(), kLabelBytesMax));
  target.timeout = std::chrono::milliseconds(std::min(check.timeout_ms, kTimeoutMsMax));
  return target;
}

}  // namespace kvorum::checks
