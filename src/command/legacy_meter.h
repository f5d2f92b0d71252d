// LegacyMeter: the Meter for entries of feature level 11, which must keep their results. It judges
// a write by the rows of its commands in the table, and counts neither indexes nor rewritten
// values. Never change what it refuses.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "command/spec.h"
#include "state/meter.h"

namespace kvorum::command {

class LegacyMeter final : public Meter {
 public:
  using Meter::Meter;

  void begin_write() override;
  void begin_command(const CommandSpec& spec, bool in_script) override;
  bool end_write(Keyspace& keys) override;
  uint64_t room_left() const override { return UINT64_MAX; }

  void put(std::string_view key, const storage::KeyHeader& header, std::string_view value) override;
  size_t put_header(std::string_view key, const storage::KeyHeader& header) override {
    return cut_ ? 0 : inner_->put_header(key, header);
  }
  bool erase(std::string_view key) override;
  void erase_all() override;
  void erase_element(std::string_view key) override;
  void erase_elements(std::string_view first, std::string_view last) override;

 private:
  // Which part of the budget a command may use.
  enum class Claim : uint8_t { kNone, kSpare, kRoom };
  struct Write {
    Claim claim = Claim::kNone;
    uint64_t added = 0;
    uint64_t freed = 0;
    uint64_t edits = 0;        // changes, except renewals of strings
    uint64_t event_bytes = 0;  // of its commands that claim room
    // The edits and events before the current command, if that claims room.
    std::optional<std::pair<uint64_t, uint64_t>> before = {};
    std::optional<Claim> first_in_script = {};
    uint64_t added_before_script = 0;
    uint64_t source_bytes = 0;                                        // of its scripts
    std::vector<std::pair<std::string, std::string>> abandoned = {};  // rows of due work
  };

  static Claim claim_of(const CommandSpec& spec);
  bool looks_up() const { return exact_ && room_of_write_; }
  void count_element(std::string_view key, std::string_view value) override;
  void count_added(size_t key_bytes, size_t value_bytes, std::optional<size_t> old_value_bytes);
  void end_command();

  Write write_;
};

}  // namespace kvorum::command
