// UpdateValues: the keys that an update has read, and the commands that give them other records.
// Keys keep their data type and deadline, and lines that the update does not concern keep their
// text. An added record never goes into a key or field that expires. One thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/fetch.h"
#include "frontend/dns/records.h"
#include "frontend/dns/updates/update.h"

namespace kvorum::dns {

class UpdateValues {
 public:
  static constexpr size_t kBytesMax = 32 << 20;

  UpdateValues(const Settings& settings, RecordLines& lines) : settings_(settings), lines_(lines) {}

  // Ignores a key that it already has, or whose name does not stand for records.
  Status add(const client::Entry& entry);
  UpdatedNames records() const;
  // `wanted` is the changed result of records(). Call this once.
  Result<std::vector<client::Request>> commands_for(UpdatedNames wanted);

 private:
  struct SetName {
    std::string owner;
    uint16_t type = 0;
    bool operator<(const SetName& other) const {
      return owner != other.owner ? owner < other.owner : type < other.type;
    }
  };
  struct Line {
    std::string text;              // with its line end, if it has one
    std::optional<Record> record;  // nothing for a comment or a mistake
  };
  // A string, or an element of a collection.
  struct Value {
    std::optional<std::string> field;  // or member; nothing if the value is new
    bool expires = false;
    std::vector<Line> lines;
    bool changed = false;

    bool has_records() const;
  };
  struct Key {
    std::string type = "string";
    bool expires = false;
    std::vector<Value> values;
  };
  using Keys = std::map<std::string, Key>;

  std::vector<Line> split(const SetName& set, std::string_view text);
  void remove_unwanted(const std::string& name, Key& key, UpdatedSet& wanted);
  Result<Key*> key_for_additions(const SetName& set, Keys& keys) const;
  Status add_wanted(const SetName& set, Keys& keys, const UpdatedSet& wanted);
  Result<std::string> join(const SetName& set, const Value& value);
  Status write(const SetName& set, const std::string& name, const Key& key);

  const Settings& settings_;
  RecordLines& lines_;
  std::map<SetName, Keys> sets_;
  size_t bytes_ = 0;
  std::vector<client::Request> commands_;
};

}  // namespace kvorum::dns
