// The table of routes. Client checks a request against its row before the route sees it.
#pragma once

#include <cstdint>
#include <string_view>

#include "net/http_connection.h"

namespace kvorum::http {

class Client;

enum class Access : uint8_t {
  kAnyHost,
  kOwnHost,  // see is_own_host
  kLogin,    // the same, and the client's link is logged in and speaks RESP3
};

struct Route {
  std::string_view path;  // a final * stands for any text
  const char* methods;    // as in an Allow header
  Access access;
  // The request is only valid during the call. The reply may follow later.
  void (*serve)(Client& client, const net::HttpRequest& request);
  bool streams = false;  // it can answer with server-sent events
  bool relays = false;   // it tells nothing but the node's replies, and its GET changes nothing
};

// Null if there is none.
const Route* find_route(std::string_view path);

}  // namespace kvorum::http
