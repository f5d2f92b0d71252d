// Commands and replies as JSON. In both directions, a string holds bytes as the code points 0-255.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/fetch.h"
#include "net/reply_body.h"

namespace kvorum::http {

using Command = client::Request;

// An array of non-empty arrays of strings. Integers count as their digits.
std::optional<std::vector<Command>> parse_commands(std::string_view json);

std::string json_string(std::string_view bytes);
// For people, unlike the rest: a string if the bytes are UTF-8, and otherwise {"base64": string}.
std::string json_text(std::string_view bytes);
// The same for bytes that may be many.
void append_text(net::ReplyBody& body, std::string_view bytes);
// Adds to a comma-separated list.
void append_item(std::string& items, std::string_view json);
// {"error": message}
std::string json_error(std::string_view message);
// Maps become objects. Big numbers, infinities and NaN become strings.
void append_json(net::ReplyBody& body, const resp::Value& value);

}  // namespace kvorum::http
