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
  // Warns of each setting that nobody will ask for. Skips services and checks.
  Status add(const std::string& file, const Json& settings, std::vector<std::string>& warnings);

  // `names` are separated by spaces, and the first one that is set counts. The value has the shape
  // that the table in merged.cc gives it; null if none is set.
  const Json& value(std::string_view names) const;
  std::string text(std::string_view names) const;
  bool flag(std::string_view names, bool otherwise = false) const;
  uint16_t number(std::string_view names, uint16_t otherwise) const;
  // "file: name", to begin a message. One of `names` must be set.
  std::string origin(std::string_view names) const;

 private:
  struct Setting {
    Json value = Json::value_t::null;
    std::string origin;
  };

  Status add_section(const std::string& file, const std::string& prefix, const Json& section,
                     std::vector<std::string>& warnings);
  const Setting& find(std::string_view names) const;

  std::map<std::string, Setting> settings_;
  Setting missing_;
};

}  // namespace kvorum::cli::agent
