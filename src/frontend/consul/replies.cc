#include "frontend/consul/replies.h"

#include <fmt/format.h>

#include "frontend/consul/json.h"

namespace kvorum::consul {

void indent(net::ReplyBody& json, net::ReplyBody& out) {
  // Deep nesting makes a text many times as long, so it is counted in small steps.
  constexpr size_t kStepBytes = 4096;
  Indenter indenter;
  for (std::string piece = json.take_piece(); !piece.empty(); piece = json.take_piece()) {
    for (size_t at = 0; at < piece.size() && out.fits(); at += kStepBytes) {
      indenter.append(out.text(), std::string_view(piece).substr(at, kStepBytes));
    }
  }
  out.text() += '\n';
}

// Terraform and OpenTofu split their state after the words "too large".
std::string describe_http_error(const net::HttpError& error) {
  if (error.status != 413) return std::string(error.message);
  return fmt::format(
      "Request body too large, max size: {} bytes. Split the data into several keys.",
      net::HttpParser::kBodyBytesMax);
}

}  // namespace kvorum::consul
