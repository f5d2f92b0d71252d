// Reads an option of the node that a subcommand is connected to.
#pragma once

#include <optional>
#include <string>

#include "client/remote.h"

namespace kvorum::cli {

// Nothing if the node has no such option, or the user may not read options.
inline client::Expected<std::optional<std::string>> node_option(client::Remote& client,
                                                                const std::string& name) {
  const auto reply = client.call({"CONFIG", "GET", name});
  if (!reply && !reply.error().is_reply()) return tl::unexpected(reply.error());
  if (!reply || reply->elements.size() != 2) return std::nullopt;
  return reply->elements[1].text;
}

}  // namespace kvorum::cli
