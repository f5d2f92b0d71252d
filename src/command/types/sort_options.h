// The arguments of SORT and SORT_RO. Patterns among them name a value for each element.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "command/families.h"

namespace kvorum::command {

class SortPattern {
 public:
  explicit SortPattern(std::string_view text);

  // False: the pattern has no place for an element, so there is never a value.
  bool is_variable() const { return is_variable_; }
  // The string at the key that the pattern becomes when the element replaces its first `*`, or a
  // field of the hash there ("user:*->name").
  // It is valid until the next use of `keys` or `buffer`.
  StringValue find(Keyspace& keys, std::string_view element, std::string& buffer) const;
  // The same once more, which is no use of the key, and free for scripts.
  StringValue find_again(Keyspace& keys, std::string_view element, std::string& buffer) const;

 private:
  StringValue look_up(Keyspace& keys, std::string_view element, std::string& buffer,
                      Keyspace::Miss miss) const;

  bool is_element_ = false;
  bool is_variable_ = false;
  std::string_view before_;  // the element
  std::string_view after_;
  std::string_view field_;
};

struct SortOptions {
  bool descending = false;
  bool alphabetic = false;
  int64_t offset = 0;
  int64_t limit = -1;  // negative: none
  std::optional<SortPattern> by;
  std::vector<SortPattern> get;
  std::optional<std::string_view> store_at;
};

// nullopt: an error reply was written.
std::optional<SortOptions> parse_sort(Args args, bool may_store, ReplyWriter& reply);

// For CommandSpec::find_keys: the sorted key, and the one after STORE.
void find_sort_keys(Args args, std::vector<std::string_view>& keys);

}  // namespace kvorum::command
