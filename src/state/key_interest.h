// KeyInterest: the keys whose changes somebody on this node listens to, so that events of other
// keys can be dropped early. A counting Bloom filter: it may report a key that nobody listens to,
// but never misses one that somebody does. Any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

namespace kvorum::command {

class KeyInterest {
 public:
  KeyInterest();

  void add_key(std::string_view key) { count_key(key, 1); }
  void remove_key(std::string_view key) { count_key(key, -1); }
  // All keys that match a glob, or are in a range (base/key_selection.h). It is qualified like a
  // key.
  void add_glob(std::string_view glob) { count_glob(glob, 1); }
  void remove_glob(std::string_view glob) { count_glob(glob, -1); }
  // Every key.
  void add_all() { count_all(1); }
  void remove_all() { count_all(-1); }
  // Every key, for a listener that does not look at values.
  void add_all_names() { count_all_names(1); }
  void remove_all_names() { count_all_names(-1); }

  bool any() const { return listeners_.load() > 0; }
  bool has(std::string_view key) const {
    return all_names_.load(std::memory_order_relaxed) > 0 || has_value_of(key);
  }
  bool has_value_of(std::string_view key) const;
  // Incremented by each addition. If it has not changed across several calls of has(), their
  // answers cover all current listeners.
  uint64_t version() const { return version_.load(); }

 private:
  static constexpr size_t kPlaces = size_t{1} << 17;
  // Longer literal prefixes of globs are cut to this length.
  static constexpr size_t kPrefixMax = 63;

  using Count = std::atomic<int32_t>;

  // The two counters of a text. `seed` distinguishes keys from prefixes, and prefixes by length.
  std::array<Count*, 2> places_of(std::string_view text, size_t seed) const;
  bool counts(std::string_view text, size_t seed) const;
  void count(std::string_view text, size_t seed, int change);
  void count_key(std::string_view key, int change);
  void count_glob(std::string_view glob, int change);
  void count_range(std::string_view range, int change);
  void count_prefix(std::string_view prefix, int change);
  void count_all(int change);
  void count_all_names(int change);
  void count_listener(int change);

  const std::unique_ptr<Count[]> places_;
  std::array<Count, kPrefixMax + 1> prefixes_{};  // by length
  std::atomic<uint64_t> prefix_lengths_{0};       // bit n: a prefix of length n was ever added
  Count keys_{0};
  Count all_{0};
  Count all_names_{0};
  Count listeners_{0};
  std::atomic<uint64_t> version_{0};
};

}  // namespace kvorum::command
