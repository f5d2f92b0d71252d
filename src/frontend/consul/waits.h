// Waits: the blocking queries, by the names of what they wait for. A change costs only the queries
// that it wakes. Each part of the port chooses its own names. Used by the port's thread.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::consul {

struct Awaited {
  std::string name;
  bool is_prefix = false;
};

class Waits {
  using Index = std::multimap<std::string, uint64_t, std::less<>>;

 public:
  // Returns an id, which is never 0. `wake` is called at most once.
  uint64_t add(const std::vector<Awaited>& awaited, std::function<void()> wake);
  // Does nothing if there is no such id.
  void remove(uint64_t id);

  size_t size() const { return waiters_.size(); }

  void note_change(std::string_view name);
  void note_change_of_all();
  // Wakes one of those that the noted changes concern. False if none is left.
  bool wake_next();

 private:
  struct Waiter {
    std::vector<Index::iterator> names;
    std::vector<Index::iterator> prefixes;
    std::function<void()> wake;
  };

  void note(const Index& index, std::string_view name);
  void unlist(Waiter& waiter);

  std::map<uint64_t, Waiter> waiters_;
  Index names_;
  Index prefixes_;
  std::multiset<size_t> prefix_lengths_;
  std::deque<uint64_t> due_;  // these are in no index
  uint64_t last_id_ = 0;
};

}  // namespace kvorum::consul
