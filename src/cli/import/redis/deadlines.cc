#include "cli/import/redis/deadlines.h"

#include <algorithm>
#include <cctype>

#include "base/clock.h"
#include "base/parse_number.h"
#include "cli/import/redis/key_reader.h"
#include "rdb/codec.h"

namespace kvorum::import::redis {

namespace {

// Their sum is below 2^46, the limit for the deadline of a field.
constexpr uint64_t kPostponementMs = uint64_t{3} << 44;
constexpr uint64_t kFarDeadline = uint64_t{1} << 42;  // in 2109; later ones stay as they are

struct TimeFormat {
  std::string_view option;
  std::string_view command;
  uint64_t unit_ms;
  bool relative;
};
constexpr TimeFormat kAbsoluteMillis = {"PXAT", "PEXPIREAT", 1, false};
constexpr TimeFormat kRelativeMillis = {"PX", "PEXPIRE", 1, true};
constexpr TimeFormat kTimeFormats[] = {kAbsoluteMillis,
                                       kRelativeMillis,
                                       {"EXAT", "EXPIREAT", 1000, false},
                                       {"EX", "EXPIRE", 1000, true}};

std::string upper_case(std::string word) {
  for (char& each : word) each = static_cast<char>(std::toupper(static_cast<uint8_t>(each)));
  return word;
}

bool is_postponed(uint64_t deadline) {
  return deadline > kPostponementMs && deadline < kPostponementMs + kFarDeadline;
}

uint64_t postponed(uint64_t deadline, Position& position) {
  if (is_postponed(deadline)) position.needs_repair = true;  // restoring will mistake it for ours
  return deadline == 0 || deadline >= kFarDeadline ? deadline : deadline + kPostponementMs;
}

// The result is in Unix milliseconds.
void postpone_argument(std::string& time, const TimeFormat& format, Position& position) {
  const auto number = parse_number<uint64_t>(time);
  if (!number) return;
  // Redis 6 sends relative times, which are too late by the lag.
  if (format.relative) position.needs_repair = true;
  const uint64_t base = format.relative ? SystemClock().wall_ms() : 0;
  time = std::to_string(postponed(base + *number * format.unit_ms, position));
}

size_t arguments_of_pairs(const std::string& count) {
  return size_t{2} * parse_number<uint32_t>(count).value_or(0);
}

void postpone_option(Request& command, size_t first, Position& position) {
  for (size_t i = first; i + 1 < command.size(); ++i) {
    const std::string word = upper_case(command[i]);
    const auto* format = std::ranges::find(kTimeFormats, word, &TimeFormat::option);
    if (format != std::end(kTimeFormats)) {
      command[i] = kAbsoluteMillis.option;
      return postpone_argument(command[i + 1], *format, position);
    }
    if (word.starts_with("IF")) ++i;  // IFEQ and its relatives have an argument
    if (word == "FIELDS") i += 1 + arguments_of_pairs(command[i + 1]);
  }
}

void postpone_restore(Request& command, Position& position) {
  const bool absolute =
      std::any_of(command.begin() + 4, command.end(),
                  [](const std::string& word) { return upper_case(word) == "ABSTTL"; });
  if (command[2] != "0") {
    postpone_argument(command[2], absolute ? kAbsoluteMillis : kRelativeMillis, position);
  }
  if (!absolute) command.emplace_back("ABSTTL");
  Contents contents{.value = rdb::decode_unchecked(command[3])};
  postpone_deadlines(contents, position);
  if (contents.value) command[3] = rdb::encode(*contents.value);
}

Status restore_of_keys(KeyReader& reader, uint64_t db, const std::vector<std::string>& keys,
                       Writer& writer) {
  const auto replies = reader.ask_each("PEXPIRETIME", keys);
  if (!replies) return tl::unexpected(replies.error());
  for (size_t i = 0; i < keys.size(); ++i) {
    if ((*replies)[i].is_error()) return fail("kvorum replied: {}", (*replies)[i].text);
    const auto deadline = static_cast<uint64_t>((*replies)[i].integer);
    if (!is_postponed(deadline)) continue;
    writer.add(db, {"PEXPIREAT", keys[i], std::to_string(deadline - kPostponementMs)});
  }
  return writer.status();
}

Status restore_of_fields(KeyReader& reader, uint64_t db, const std::vector<std::string>& keys,
                         Writer& writer) {
  const auto found = reader.read(keys);
  if (!found) return tl::unexpected(found.error());
  for (size_t i = 0; i < keys.size(); ++i) {
    const Contents& contents = (*found)[i];
    if (!contents.problem.empty()) writer.refuse(key_label(db, keys[i]), contents.problem);
    const auto* hash = contents.value ? std::get_if<rdb::Hash>(&*contents.value) : nullptr;
    if (hash == nullptr) continue;
    for (const rdb::Field& field : hash->fields) {
      if (!is_postponed(field.deadline)) continue;
      const std::string deadline = std::to_string(field.deadline - kPostponementMs);
      writer.add(db, {"HPEXPIREAT", keys[i], deadline, "FIELDS", "1", field.name});
    }
  }
  return writer.status();
}

}  // namespace

void postpone_deadlines(Contents& contents, Position& position) {
  contents.deadline = postponed(contents.deadline, position);
  auto* hash = contents.value ? std::get_if<rdb::Hash>(&*contents.value) : nullptr;
  if (hash == nullptr) return;
  for (rdb::Field& field : hash->fields) {
    field.deadline = postponed(field.deadline, position);
    if (field.deadline != 0) position.fields_expire = true;
  }
}

void postpone_deadlines(Request& command, Position& position) {
  const std::string name = command[0] = upper_case(command[0]);
  if (command.size() < 3) return;
  const auto* format = std::ranges::find(kTimeFormats, name, &TimeFormat::command);
  if (format != std::end(kTimeFormats)) {
    // A condition such as GT was true, or Redis would not have sent the command.
    command = {"PEXPIREAT", command[1], command[2]};
    postpone_argument(command[2], *format, position);
  } else if ((name == "SETEX" || name == "PSETEX") && command.size() == 4) {
    command = {"SET", command[1], command[3], name == "SETEX" ? "EX" : "PX", command[2]};
    postpone_option(command, 3, position);
  } else if (name == "SET") {
    postpone_option(command, 3, position);
  } else if (name == "MSETEX") {
    postpone_option(command, 2 + arguments_of_pairs(command[1]), position);
  } else if (name == "RESTORE" && command.size() >= 4) {
    postpone_restore(command, position);
  } else if (name == "HSETEX") {
    position.fields_expire = true;
    postpone_option(command, 2, position);
  } else if (name == "HPEXPIREAT") {
    position.fields_expire = true;
    postpone_argument(command[2], kAbsoluteMillis, position);
  }
}

Status restore_deadlines(Target& target, Writer& writer, Progress& progress) {
  const auto databases = target.used_databases();
  if (!databases) return tl::unexpected(databases.error());
  uint64_t visited = 0;
  for (const uint64_t db : *databases) {
    KeyReader reader(target, db);
    const uint64_t source_db = *target.map().source_of(db);
    Status scanned = target.scan(db, [&](const std::vector<std::string>& keys) {
      visited += keys.size();
      progress.show("restoring deadlines", fmt::format("{} keys", visited));
      Status restored = restore_of_keys(reader, source_db, keys, writer);
      if (!restored || !writer.position().fields_expire) return restored;
      return restore_of_fields(reader, source_db, keys, writer);
    });
    if (!scanned) return scanned;
  }
  return writer.flush();
}

}  // namespace kvorum::import::redis
