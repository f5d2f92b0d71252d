// KeySearch: a read that finds keys of one name. A key may spell the name in any letter case, and a
// pattern for all of them would visit every record. Instead, a search follows one spelling, and
// asks at each letter whether any key continues with the other case. Usually none does.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/fetch.h"

namespace kvorum::dns {

struct KeySearch {
  // Together with what these branch into, they cover all cases, with and without the last dot.
  static std::vector<KeySearch> of_name(const std::string& prefix, std::string_view owner);

  client::Request request() const;
  // If the page does not settle this search, the searches that replace it.
  std::vector<KeySearch> branches(const client::Page& page) const;
  // Otherwise, the CHECKALL that holds while the page is current.
  client::Request condition(const client::Page& page) const;

  std::string stem;  // the keys begin with this
  // The letters of the name behind the stem. Without it, the stem has the whole name and its slash.
  std::optional<std::string> rest{};
};

}  // namespace kvorum::dns
