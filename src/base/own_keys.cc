#include "base/own_keys.h"

#include <algorithm>

namespace kvorum {

// No string in JSON can contain these, because its quotes are escaped.
bool is_agents_record(std::string_view value) {
  const size_t own = value.find(R"("consul":{)");
  return value.starts_with('{') && own != value.npos &&
         value.find(R"("agent":true)", own) != value.npos;
}

// record = "_nodes/" node | service "/" id "@" node
// state  = "_health/" record "/" leaf
bool is_own_key(std::string_view path, FunctionRef<bool(std::string_view)> has_agents_record) {
  if (path == kFencePath) return true;
  if (path.starts_with(kHealthFolder)) {
    path.remove_prefix(kHealthFolder.size());
    path = path.substr(0, path.rfind('/'));
  }
  const bool names_node = path.starts_with(kNodesFolder) || path.find('@') != path.npos;
  return names_node && std::ranges::count(path, '/') == 1 && has_agents_record(path);
}

}  // namespace kvorum
