#include "state/memory/portions.h"

#include <vector>

namespace kvorum::command {

uint64_t handle_in_portions(Keyspace& keys, uint64_t most, const WalkNames& walk,
                            const FunctionRef<bool(const std::string& name)>& handle) {
  // So few that their rows are still in memory when they are handled.
  constexpr size_t kNamesMax = 1024;
  uint64_t handled = 0;
  std::optional<std::string> last;
  std::vector<std::string> names;
  while (handled < most) {
    size_t bytes = 0;
    bool full = false;
    names.clear();
    walk(last, [&](std::string_view name) {
      names.emplace_back(name);
      bytes += name.size();
      full = names.size() == kNamesMax || bytes >= kPortionBytesMax;
      return !full && handled + names.size() < most;
    });
    for (const std::string& name : names) {
      ++handled;
      if (!handle(name)) return handled;
    }
    if (!full || keys.failed()) break;
    last = std::move(names.back());
  }
  return handled;
}

}  // namespace kvorum::command
