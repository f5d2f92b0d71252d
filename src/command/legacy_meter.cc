#include "command/legacy_meter.h"

#include <algorithm>
#include <array>

#include "state/collection/due_work.h"
#include "state/keyspace.h"

namespace kvorum::command {

LegacyMeter::Claim LegacyMeter::claim_of(const CommandSpec& spec) {
  constexpr std::array<std::string_view, 4> kRearranging{"smove", "xautoclaim", "xclaim",
                                                         "xreadgroup"};
  if (has_flag(spec, kFlagDenyOom)) return Claim::kRoom;
  if (has_flag(spec, kFlagOnlyInLog) || spec.name == "script|flush") return Claim::kNone;
  const bool claims = !has_flag(spec, kFlagWrite) || has_flag(spec, kFlagMovesValues) ||
                      std::ranges::count(kRearranging, spec.name) > 0;
  return claims ? Claim::kSpare : Claim::kNone;
}

void LegacyMeter::begin_write() {
  Meter::begin_write();
  write_ = {};
}

void LegacyMeter::begin_command(const CommandSpec& spec, bool in_script) {
  if (!metered_) return;
  end_command();
  if (runs_script(spec)) {
    write_.added_before_script = write_.added;
    return write_.first_in_script.reset();
  }
  Claim claim = claim_of(spec);
  if (claim == Claim::kRoom) write_.before = {write_.edits, history_.event_bytes()};
  if (in_script) {
    if (!write_.first_in_script) {
      write_.first_in_script = claim;
      write_.source_bytes += write_.added - write_.added_before_script;
    }
    if (write_.first_in_script != Claim::kRoom) claim = std::min(claim, Claim::kSpare);
  }
  write_.claim = std::max(write_.claim, claim);
}

void LegacyMeter::end_command() {
  const auto before = std::exchange(write_.before, std::nullopt);
  if (before && write_.edits != before->first) {
    write_.event_bytes += history_.event_bytes() - before->second;
  }
}

bool LegacyMeter::end_write(Keyspace& keys) {
  room_of_write_.reset();
  if (!metered_) return true;
  end_command();
  if (write_.claim != Claim::kNone) {
    const uint64_t needed = write_.added - write_.source_bytes + write_.event_bytes;
    uint64_t covered = write_.freed;
    covered += write_.claim == Claim::kRoom ? budget_->room() : budget_->room_with_spare();
    for (const auto& [row, progress] : write_.abandoned) {
      if (covered < needed) covered += abandoned_bytes(keys, row, progress, needed - covered);
    }
    if (covered < needed) return false;
  }
  budget_->used += write_.added;
  return true;
}

void LegacyMeter::count_added(size_t key_bytes, size_t value_bytes,
                              std::optional<size_t> old_value_bytes) {
  if (!old_value_bytes) {
    const uint64_t bytes = key_bytes + value_bytes + kRowOverheadBytes;
    write_.added += bytes;
    if (!exact_) note_guess(bytes);
  } else if (value_bytes > *old_value_bytes) {
    write_.added += value_bytes - *old_value_bytes;
  } else {
    write_.freed += *old_value_bytes - value_bytes;
  }
  stopped_ |= room_of_write_ && write_.claim != Claim::kNone &&
              write_.added > std::max(*room_of_write_, kPassingBytesMin);
}

void LegacyMeter::put(std::string_view key, const storage::KeyHeader& header,
                      std::string_view value) {
  const std::optional<storage::Record> old = looks_up() ? get(key) : std::nullopt;
  const bool renews = old && header.type == storage::ValueType::kString && header.deadline != 0 &&
                      old->header.deadline != 0 && value.size() <= old->value.size();
  write_.edits += renews ? 0 : 1;
  count_added(2 * key.size(), value.size(), old ? std::optional(old->value.size()) : std::nullopt);
  if (!cut_) inner_->put(key, header, value);
}

bool LegacyMeter::erase(std::string_view key) {
  if (const std::optional<storage::Record> old = looks_up() ? get(key) : std::nullopt) {
    write_.freed += key.size() + old->value.size();
  }
  return !cut_ && inner_->erase(key);
}

void LegacyMeter::erase_all() {
  if (looks_up()) {
    for_each({}, [this](std::string_view key, const storage::Record& record) {
      write_.freed += key.size() + record.value.size();
      return true;
    });
  }
  Meter::erase_all();
}

void LegacyMeter::count_element(std::string_view key, std::string_view value) {
  ++write_.edits;
  if (!removes_abandoned(key)) note_changed(key.size() + value.size() + kRowOverheadBytes);
  const std::optional<std::string_view> old = looks_up() ? element(key) : std::nullopt;
  if (looks_up() && !old && removes_abandoned(key)) write_.abandoned.emplace_back(key, value);
  count_added(key.size(), value.size(), old ? std::optional(old->size()) : std::nullopt);
}

void LegacyMeter::erase_element(std::string_view key) {
  if (const std::optional<std::string_view> old = looks_up() ? element(key) : std::nullopt) {
    write_.freed += key.size() + old->size();
  }
  if (!cut_) inner_->erase_element(key);
}

void LegacyMeter::erase_elements(std::string_view first, std::string_view last) {
  if (looks_up()) {
    for_each_element(first, [&](std::string_view key, std::string_view value) {
      if (key <= last) write_.freed += key.size() + value.size();
      return key < last;
    });
  }
  if (!cut_) inner_->erase_elements(first, last);
}

}  // namespace kvorum::command
