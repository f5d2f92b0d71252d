#include "frontend/consul/replier.h"

#include <algorithm>
#include <utility>

#include "frontend/consul/replies.h"

namespace kvorum::consul {

void Replier::add_header(std::string_view name, std::string_view value) {
  connection_.add_header(name, value);
}

void Replier::reply(int status, std::string_view type, net::ReplyBody& body) {
  if (!body.fits()) return refuse_long_reply();
  if (std::exchange(answered_, true)) return;
  on_answered();
  if (!type.empty()) add_header("Content-Type", type);
  add_header("X-Content-Type-Options", "nosniff");
  connection_.reply(status, body);
  std::string().swap(request_.body);
}

void Replier::reply_json(net::ReplyBody& json, int status) {
  if (!request_.has("pretty") || !json.fits()) return reply(status, "application/json", json);
  net::ReplyBody pretty(memory());
  if (pretty.expect(json.size())) indent(json, pretty);
  reply(status, "application/json", pretty);
}

void Replier::reply(int status, std::string_view type, std::string_view text) {
  net::ReplyBody body(memory());
  if (body.expect(text.size())) body.append(std::string(text));
  reply(status, type, body);
}

void Replier::reply_json(std::string_view json, int status) {
  net::ReplyBody body(memory());
  body.append(std::string(json));
  reply_json(body, status);
}

void Replier::refuse(int status, std::string_view message) {
  reply(status, "text/plain; charset=utf-8", message);
}

bool is_route_of(std::string_view route, std::string_view path) {
  if (!route.ends_with('/')) return path == route;
  return path.starts_with(route) || path == route.substr(0, route.size() - 1);
}

std::string_view argument_of(std::string_view route, std::string_view path) {
  return path.substr(std::min(path.size(), route.size()));
}

}  // namespace kvorum::consul
