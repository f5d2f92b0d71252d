#include "client/registry/layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/health.h"

namespace kvorum::client {

namespace {

using Escape = std::pair<char, std::string_view>;
constexpr Escape kEscapes[] = {{'%', "%25"}, {'/', "%2F"}, {'@', "%40"}, {'_', "%5F"}};

std::string path_of_name(std::string_view name) {
  std::string text;
  for (const char c : name) {
    const Escape* escape = std::ranges::find(kEscapes, c, &Escape::first);
    if (escape == std::end(kEscapes) || (c == '_' && !text.empty())) {
      text += c;
    } else {
      text += escape->second;
    }
  }
  return text;
}

}  // namespace

std::string RegistryLayout::instance_key(std::string_view service, std::string_view id,
                                         std::string_view node) const {
  std::string key = prefix + path_of_name(service) + '/' + path_of_name(id);
  if (node != common_node) key.append(1, '@').append(path_of_name(node));
  return key;
}

std::string RegistryLayout::node_key(std::string_view node) const {
  return fmt::format("{}{}{}", prefix, kNodesFolder, path_of_name(node));
}

std::string name_in_path(std::string_view text) {
  std::string name;
  while (!text.empty()) {
    const Escape* escape = std::ranges::find(kEscapes, text.substr(0, 3), &Escape::second);
    const bool is_escape = escape != std::end(kEscapes);
    name += is_escape ? escape->first : text.front();
    text.remove_prefix(is_escape ? 3 : 1);
  }
  return name;
}

std::string state_key(std::string_view place, size_t prefix_bytes, std::string_view leaf) {
  return std::string(place.substr(0, prefix_bytes)) +
         HealthPath{place.substr(prefix_bytes), leaf}.text();
}

}  // namespace kvorum::client
