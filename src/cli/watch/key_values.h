// KeyValues: some keys and their values as of one change, so never halfway through a transaction.
#pragma once

#include <map>
#include <set>
#include <string>

#include "client/fetch.h"

namespace kvorum::cli {

struct KeyValue {
  std::string type;                           // as TYPE names it
  std::string text;                           // of a string
  std::map<std::string, std::string> fields;  // of a hash
  std::set<std::string> members;              // of a set
};

struct KeyValues {
  static KeyValues of(const client::Page& page);

  std::string id;
  std::map<std::string, KeyValue> keys;
};

}  // namespace kvorum::cli
