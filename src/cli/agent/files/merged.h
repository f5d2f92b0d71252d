// Merged: the settings of several files by their dotted names, such as ports.http. No I/O; any
// thread. As in Consul, a later file replaces a single value, and adds to a list or a map.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cli/agent/files/syntax.h"

namespace kvorum::cli::agent {

class Merged {
 public:
  // Warns of each setting that is not read. Skips services and checks.
  Status add(std::string_view source, const Json& settings, std::vector<std::string>& warnings);

  // `name` is the first spelling in a row of settings.h, and the value has that row's shape. Null
  // if it is not given.
  const Json& value(std::string_view name) const { return find(name).value; }
  std::string text(std::string_view name) const { return get<std::string>(name, ""); }
  bool flag(std::string_view name, bool otherwise = false) const { return get(name, otherwise); }
  template <class T>
  T get(std::string_view name, T otherwise) const {
    return value(name).is_null() ? otherwise : value(name).template get<T>();
  }
  // "file: name", to begin a message. The setting must be given.
  const std::string& origin(std::string_view name) const { return find(name).origin; }

 private:
  struct Given {
    Json value = Json::value_t::null;
    std::string origin;
  };

  Status add_section(std::string_view source, const std::string& prefix, const Json& section,
                     std::vector<std::string>& warnings);
  const Given& find(std::string_view name) const;

  std::map<std::string, Given, std::less<>> settings_;
  Given missing_;
};

}  // namespace kvorum::cli::agent
