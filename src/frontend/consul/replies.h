// The forms of replies that do not depend on the route. Used by the port's thread.
#pragma once

#include <string>

#include "net/http_parser.h"
#include "net/reply_body.h"

namespace kvorum::consul {

// For ?pretty. It empties `json`, which has no blanks outside of its strings.
void indent(net::ReplyBody& json, net::ReplyBody& out);

// The body of the reply to a request that HTTP itself refuses: see net::HttpOptions.
std::string describe_http_error(const net::HttpError& error);

}  // namespace kvorum::consul
