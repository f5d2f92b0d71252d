// KnownOwnKeys: the own keys (base/own_keys.h) of the source and of the target, which an import
// neither writes nor compares. Agents write and remove them meanwhile, so a record that was seen
// once, on either side, counts until the import ends. Main thread only.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cli/import/requests.h"

namespace kvorum::import {

class KnownOwnKeys {
 public:
  // False if the key is no record of an agent below any prefix.
  static bool may_be_record(std::string_view key);

  // Asks the target for its prefix. With `with_records`, also for the records that it has now.
  Status read_target(const ReadPipeline& read, bool with_records);
  // Whether read_target() has found any.
  bool target_has_some() const { return target_has_some_; }

  // Takes the value of a string.
  void note(std::string_view key, std::string_view value);
  void add_records(const std::set<std::string>& keys) { records_.insert(keys.begin(), keys.end()); }
  // Reads the records that decide about these keys. Sends nothing if there are none.
  Status look_up(const std::vector<std::string>& keys, uint64_t db, const ReadPipeline& read);

  bool contains(std::string_view key) const;
  // Whether that depends on a record.
  bool may_contain(std::string_view key) const { return record_for(key).has_value(); }
  // Removes the own keys from a write. False: nothing of it remains.
  bool spare(Request& write);

 private:
  // The key whose value decides, if there is one.
  std::optional<std::string> record_for(std::string_view key) const;
  Status read_records(const ReadPipeline& read, const std::string& prefix);

  std::vector<std::string> prefixes_;
  std::set<std::string, std::less<>> records_;
  bool target_has_some_ = false;
};

}  // namespace kvorum::import
