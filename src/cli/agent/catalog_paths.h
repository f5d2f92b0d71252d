// The routes that describe one node of the catalog. Any thread.
#pragma once

#include <cctype>
#include <string>
#include <string_view>

#include "base/percent_escapes.h"

namespace kvorum::cli::agent {

inline std::string in_url(std::string_view name) {
  return percent_escaped(name,
                         [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; });
}

inline std::string catalog_path_of(std::string_view node) {
  return "/v1/catalog/node/" + in_url(node);
}

inline std::string health_path_of(std::string_view node) {
  return "/v1/health/node/" + in_url(node);
}

}  // namespace kvorum::cli::agent
