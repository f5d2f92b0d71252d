#include "checks/target.h"

#include <curl/curl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <strings.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <memory>

#include "base/percent_escapes.h"
#include "checks/grpc_health.h"
#include "client/check_address.h"

namespace kvorum::checks {

namespace {

using client::CheckAddress;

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

// Go escapes these bytes in a path. A query keeps all but the space, which would end it.
std::string escaped_rest(std::string_view rest) {
  constexpr std::string_view kUnsafe = "\"<>\\^`{|}";
  bool in_query = false;
  return percent_escaped(rest.substr(0, rest.find('#')), [&](char c) {
    in_query = in_query || c == '?';
    const bool is_unsafe = static_cast<uint8_t>(c) > 127 || kUnsafe.find(c) != kUnsafe.npos;
    return c != ' ' && (in_query || !is_unsafe);
  });
}

// libcurl ends the user at the first @, and Go at the last one.
std::string escaped_user(std::string_view user) {
  std::string text;
  for (size_t i = 0; i < user.size(); ++i) {
    text += user[i] == '@' && i + 1 < user.size() ? "%40" : user.substr(i, 1);
  }
  return text;
}

class Url {
 public:
  bool set(CURLUPart part, const std::string& text, unsigned flags = 0) {
    return !has_controls(text) && curl_url_set(url_.get(), part, text.c_str(), flags) == CURLUE_OK;
  }

  // Takes what Go takes, and libcurl would refuse: no host, brackets around any host, and spaces.
  bool set_whole(CheckAddress address, bool keeps_path) {
    const std::string user = escaped_user(address.user);
    const std::string rest = escaped_rest(address.rest);
    address.user = user;
    address.rest = rest;
    if (address.host.empty() && !address.port.empty()) address.host = "localhost";
    if (address.scheme.empty() || address.host.empty()) return false;
    return set_http(address.text(), keeps_path ? CURLU_PATH_AS_IS : 0);
  }

  bool set_http(const std::string& text, unsigned flags = 0) {
    url_.reset(curl_url());
    if (!set(CURLUPART_URL, text, flags)) return false;
    const std::string scheme = get(CURLUPART_SCHEME);
    return scheme == "http" || scheme == "https";
  }

  bool set_host(std::string_view host) {
    CheckAddress address;
    address.host = host;
    return set(CURLUPART_HOST, address.text());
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

Status point_at(Url& url, Target& target) {
  target.host = url.bare_host();
  if (const std::string& name = target.server_name; !name.empty()) {
    const bool is_name = client::is_plain_name(name.substr(0, name.find_last_not_of('.') + 1));
    if (!is_name || !url.set_host(name)) {
      return fail(R"(the check has an invalid "tls_server_name"; write a host name)");
    }
  }
  target.url = url.get(CURLUPART_URL);
  return ok();
}

// The number, if `port` is a name in /etc/services.
std::string number_of_port(const std::string& port) {
  servent entry{};
  servent* found = nullptr;
  std::array<char, 1024> buffer{};
  if (std::isalpha(static_cast<unsigned char>(port[0])) != 0) {
    getservbyname_r(port.c_str(), "tcp", &entry, buffer.data(), buffer.size(), &found);
  }
  return found == nullptr ? port : std::to_string(ntohs(static_cast<uint16_t>(found->s_port)));
}

bool set_host_and_port(Url& url, std::string_view text, bool uses_tls, std::string_view path) {
  CheckAddress address = CheckAddress::of(text);
  if (!address.is_host_and_port()) return false;
  const std::string port = number_of_port(std::string(address.port));
  address.scheme = uses_tls ? "https" : "http";
  address.port = port;
  address.rest = path;
  return url.set_whole(address, false);
}

Status aim_tcp(const client::Check& check, const client::Endpoint& endpoint, Target& target) {
  std::string text = check.target.empty() ? endpoint.text() : check.target;
  if (text.rfind(':') == 0) text.insert(0, "localhost");
  Url url;
  if (!set_host_and_port(url, text, check.uses_tls, "")) {
    return fail(R"(the check has no valid address; write "tcp" as host:port)");
  }
  target.label = (check.uses_tls ? "TLS connect " : "TCP connect ") + text;
  if (!check.uses_tls) target.server_name.clear();
  return point_at(url, target);
}

Status aim_grpc(const client::Check& check, const client::Endpoint& endpoint, Target& target) {
  const bool is_own = check.target.empty() || check.target.starts_with('/');
  const std::string text = is_own ? endpoint.text() + check.target : check.target;
  const std::string server = text.substr(0, text.find('/'));
  Url url;
  if (has_controls(text) || !set_host_and_port(url, server, check.uses_tls, kGrpcHealthPath)) {
    return fail(
        R"(the check has no valid address; write "grpc" as host:port or host:port/service)");
  }
  target.label = "gRPC check " + text;
  target.method = "POST";
  target.body = grpc_health_request(text.substr(std::min(server.size() + 1, text.size())));
  target.headers = {"Content-Type: application/grpc", "TE: trailers",
                    "User-Agent: kvorum health check",
                    fmt::format("grpc-timeout: {}m", target.timeout.count())};
  return point_at(url, target);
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
    if (is("Host")) target.has_own_host_header = true;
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
  const bool is_strict = !check.keeps_path && url.set_http(text);
  if (!is_strict && !url.set_whole(CheckAddress::of(text), check.keeps_path)) {
    return fail(
        R"(the check has no valid URL; begin "http" with http://, https:// or, for a path on the )"
        "instance's own address, with /");
  }
  target.method = check.method.empty() ? "GET" : check.method;
  if (!is_token(target.method)) return fail("the check has an invalid method; write one word");
  const std::string authority = url.authority();
  target.label = fmt::format("HTTP {} {}://{}{}", target.method, url.get(CURLUPART_SCHEME),
                             authority, url.get(CURLUPART_PATH));
  target.body = check.body;
  target.follows_redirects = check.follows_redirects;
  return point_at(url, target).and_then([&] {
    return add_headers(check.headers, authority, target);
  });
}

Status aim(const client::Check& check, const client::Endpoint& endpoint, Target& target) {
  if (check.kind == client::Check::Kind::kTcp) return aim_tcp(check, endpoint, target);
  if (check.kind == client::Check::Kind::kGrpc) return aim_grpc(check, endpoint, target);
  return aim_http(check, endpoint, target);
}

void remove_headers(std::vector<std::string>& lines, std::initializer_list<const char*> names) {
  std::erase_if(lines, [&](const std::string& line) {
    const std::string name = line.substr(0, line.find_first_of(":;"));
    return std::ranges::any_of(
        names, [&](const char* each) { return strcasecmp(name.c_str(), each) == 0; });
  });
}

bool is_same_or_below(const std::string& host, const std::string& domain) {
  if (host.size() < domain.size()) return false;
  const size_t start = host.size() - domain.size();
  return strcasecmp(host.c_str() + start, domain.c_str()) == 0 &&
         (start == 0 || host[start - 1] == '.');
}

}  // namespace

Result<Target> Target::of(const client::Check& check, const client::Endpoint& endpoint) {
  Target target;
  target.kind = check.kind;
  if (check.kind == client::Check::Kind::kScript) {
    target.label = check.target;
    target.timeout = std::chrono::milliseconds(check.timeout_ms);
    return target;
  }
  target.timeout = std::chrono::milliseconds(std::min(check.timeout_ms, kTimeoutMsMax));
  target.server_name = check.tls_server_name;
  target.verifies = !check.tls_skip_verify;
  if (Status valid = aim(check, endpoint, target); !valid) return tl::unexpected(valid.error());
  target.label.resize(std::min(target.label.size(), kLabelBytesMax));
  return target;
}

Result<Target> Target::redirected(long status, std::string_view location,
                                  const Target& first) const {
  Url before;
  before.set(CURLUPART_URL, url, CURLU_PATH_AS_IS);
  if (!server_name.empty()) before.set_host(host);
  const std::string scheme = before.get(CURLUPART_SCHEME);
  const std::string whole =
      location.starts_with("//") ? fmt::format("{}:{}", scheme, location) : std::string(location);
  const size_t mark = whole.find_first_of(":/?#");
  const bool is_absolute = mark != std::string::npos && whole[mark] == ':';
  CheckAddress address = CheckAddress::of(whole);
  const std::string rest = escaped_rest(is_absolute ? address.rest : whole);
  address.rest = rest;
  Url after;
  const bool is_valid = is_absolute ? after.set_whole(address, false)
                                    : after.set(CURLUPART_URL, before.get(CURLUPART_URL)) &&
                                          (rest.empty() || after.set(CURLUPART_URL, rest));
  if (!is_valid) return fail("{} to a Location that is no HTTP URL", status);

  Target next = *this;
  next.label = "redirected to " + after.authority().substr(0, kLabelBytesMax);
  if (status < 307) {
    if (method != "HEAD") next.method = "GET";
    next.body.clear();
  }
  if (is_absolute || !has_own_host_header) {
    next.has_own_host_header = false;
    remove_headers(next.headers, {"Host"});
    next.headers.push_back("Host: " + after.authority());
  }
  if (!is_same_or_below(after.bare_host(), first.host)) {
    remove_headers(next.headers, {"Authorization", "Proxy-Authorization", "WWW-Authenticate",
                                  "Cookie", "Cookie2"});
  }
  return point_at(after, next).map([&] { return std::move(next); });
}

}  // namespace kvorum::checks
