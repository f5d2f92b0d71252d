#include "frontend/http/cross_site.h"

#include <arpa/inet.h>

#include <algorithm>

#include "base/letter_case.h"
#include "base/parse_number.h"
#include "frontend/http/request_text.h"

namespace kvorum::http {

bool is_own_host(std::string_view header, std::span<const std::string> names) {
  if (header.find('\0') != std::string_view::npos) return false;
  const size_t colon = header.rfind(':');
  const bool has_port =
      colon != std::string_view::npos && parse_number<uint16_t>(header.substr(colon + 1));
  const std::string host = lower_case(has_port ? header.substr(0, colon) : header);
  in6_addr address{};
  if (host.starts_with('[') && host.ends_with(']')) {
    return inet_pton(AF_INET6, host.substr(1, host.size() - 2).c_str(), &address) == 1;
  }
  return host == "localhost" || inet_pton(AF_INET, host.c_str(), &address) == 1 ||
         std::ranges::any_of(names, [&](const auto& name) { return lower_case(name) == host; });
}

bool is_cross_site(const net::HttpRequest& request) {
  const std::string_view site = request.header("sec-fetch-site");
  if (!site.empty() && site != "same-origin" && site != "none") return true;
  const std::string origin = lower_case(request.header("origin"));
  const std::string host = lower_case(request.header("host"));
  // Either scheme is ours, because a proxy may terminate TLS.
  return !origin.empty() && origin != "http://" + host && origin != "https://" + host;
}

}  // namespace kvorum::http
