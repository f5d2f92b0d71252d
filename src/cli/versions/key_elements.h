// The content of a string, hash or set in one form, whether it is read from the cluster or about to
// be restored. No I/O.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/versions/archived_keys.h"
#include "client/fetch.h"
#include "client/registry/record.h"
#include "client/remote.h"

namespace kvorum::cli {

struct KeyElement {
  using Holder = client::Record::Holder;

  Holder holder = Holder::kString;
  std::string field;
  std::string value;     // or the member
  bool expires = false;  // by its own deadline or that of its key
};
// Empty for other types.
using KeyElements = std::vector<KeyElement>;

KeyElements fetched_elements(const client::Entry& entry);
KeyElements archived_elements(const ArchivedKey& key);
// What the commands of a planner write to one key.
KeyElements written_elements(const std::vector<client::Request>& commands);
// Empty if there is no such field. The field of a string is "".
std::string element_value(const KeyElements& elements, std::string_view field);

}  // namespace kvorum::cli
