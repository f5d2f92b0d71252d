// For commands that read or change a part of a string, at a cost that does not depend on its size.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "command/strings/set_options.h"
#include "resp/reply_writer.h"
#include "state/keyspace.h"
#include "state/string_value.h"

namespace kvorum::command {

// Like Keyspace::find() and open(). nullopt: the key has another type, and the error was written.
std::optional<StringValue> find_string(Keyspace& keys, std::string_view key,
                                       resp::ReplyWriter& reply);
std::optional<StringValue> open_string(Keyspace& keys, std::string_view key,
                                       resp::ReplyWriter& reply,
                                       Keyspace::Miss miss = Keyspace::Miss::kQuiet);

// Like Keyspace::open(), but chunks that are too long for a number are not read. The value is then
// empty, which is no number either.
std::optional<storage::Record> open_number(Keyspace& keys, std::string_view key);
// With an exponent, a short number can have thousands of digits.
uint64_t real_digits_max(std::string_view text);

// Charges a script for all chunks. Charges are part of the log's format, so a command that refers
// to a whole string pays even if it turns out not to need the bytes.
void pay_for_chunks(Keyspace& keys, const StringValue& value);
// Replies with the bytes [begin, end), which are only read if the reply has room for them.
void write_string_range(const StringValue& value, uint64_t begin, uint64_t end,
                        resp::ReplyWriter& reply);
// The same for all bytes. A missing string is null.
void write_whole_string(const StringValue& value, resp::ReplyWriter& reply);
// Like StringValue::whole(), but a script pays for the chunks.
std::string_view read_whole_string(Keyspace& keys, const StringValue& value, std::string& buffer);
// Whether the string exists and has these bytes. One of another size is not read.
bool string_equals(Keyspace& keys, const StringValue& value, std::string_view bytes);
// A missing string differs from everything. nullopt: an error reply was written.
std::optional<bool> meets_condition(Keyspace& keys, const StringValue& value,
                                    SetCondition condition, std::string_view argument,
                                    resp::ReplyWriter& reply);

// Replaces bytes of a string, which grows as needed.
void patch_string(Keyspace& keys, std::string_view key, const StringValue& old, StringPatch patch,
                  const EventKind& event, std::string_view note = {});

// Scattered changes of a string that are not stored yet.
class StringDraft {
 public:
  explicit StringDraft(const StringValue& old) : old_(old) {}

  // Bytes after the end are zeros.
  char& at(uint64_t offset);
  bool changed() const;
  // The string grows to `size_min`, which must cover all changed bytes.
  void store(Keyspace& keys, std::string_view key, uint64_t size_min, const EventKind& event,
             std::string_view note = {}) const;

 private:
  static constexpr size_t kBlockBytes = 32;
  struct Block {
    std::array<char, kBlockBytes> before;
    std::array<char, kBlockBytes> after;
  };

  const StringValue& old_;
  std::map<uint64_t, Block> blocks_;  // by offset
};

}  // namespace kvorum::command
