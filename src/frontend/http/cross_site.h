// Checks that keep other web sites from reaching this port through a visitor's browser.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "net/http_connection.h"

namespace kvorum::http {

// Whether a Host header is an IP address, localhost or one of `names`. Any other name may belong to
// an attacker who has pointed it at this node (DNS rebinding).
bool is_own_host(std::string_view header, std::span<const std::string> names);

// Whether a browser reports that a page of another origin has caused the request.
bool is_cross_site(const net::HttpRequest& request);

}  // namespace kvorum::http
