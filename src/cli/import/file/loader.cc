#include "cli/import/file/loader.h"

#include <utility>

#include "base/clock.h"
#include "cli/import/redis/commands.h"
#include "cli/import/redis/deadlines.h"
#include "cli/import/redis/pieces.h"
#include "cli/subcommands.h"
#include "rdb/codec.h"
#include "rdb/types.h"

namespace kvorum::import {

namespace {

// These stand in the place of a replication id.
constexpr std::string_view kFileOfKeys = "keys";
constexpr std::string_view kFileOfCommands = "commands";
// Larger ones are sent alone, so that a refusal concerns no other key.
constexpr size_t kSharedStringBytesMax = 1024;
constexpr size_t kStringsBytesMax = 128 << 10;
constexpr size_t kRestoredBytesMax = 64 << 10;

bool is_position_in(std::string_view kind, const std::string& text) {
  const Result<redis::Position> position = redis::Position::parse(text);
  return position && position->replication_id == kind;
}

}  // namespace

Loader::Loader(Target& target, Report& report, bool has_commands)
    : target_(target),
      report_(report),
      has_commands_(has_commands),
      now_ms_(SystemClock().wall_ms()),
      writer_(target,
              {.replication_id = std::string(has_commands ? kFileOfCommands : kFileOfKeys)}) {
  writer_.make_refusals_final(report);
}

bool Loader::has_run_commands(const std::string& position) {
  return is_position_in(kFileOfCommands, position);
}

bool Loader::has_only_copied_keys(const std::string& position) {
  return is_position_in(kFileOfKeys, position);
}

Status Loader::begin() {
  if (has_run_commands(target_.position()))
    return fail("the commands of a file must not run twice");
  writer_.write_behind();
  return target_.clear_if_replacing();
}

bool Loader::leaves_out(uint64_t db, const std::string& key) {
  const bool is_own = target_.spares_own_keys_of(db) && target_.own_keys().contains(key);
  own_ += is_own ? 1 : 0;
  return is_own;
}

void Loader::add_string(uint64_t db, std::string key, std::string value) {
  if (writer_.is_state_key(db, key)) return writer_.refuse(key, "the import uses this name");
  if (leaves_out(db, key)) return;
  report_.add_copied(1);
  const size_t bytes = key.size() + value.size();
  if (bytes > kSharedStringBytesMax)
    return writer_.add(db, {"SET", std::move(key), std::move(value)});
  if (db != strings_db_ || strings_bytes_ >= kStringsBytesMax) end_strings();
  if (strings_.empty()) strings_.emplace_back("MSET");
  strings_db_ = db;
  strings_bytes_ += bytes + 1;
  strings_.push_back(std::move(key));
  strings_.push_back(std::move(value));
}

void Loader::add_member(uint64_t db, const std::string& key, const std::string& member) {
  report_.add_copied(1);
  writer_.add(db, {"SADD", key, member});
}

void Loader::end_strings() {
  strings_bytes_ = 0;
  if (!strings_.empty()) writer_.add(strings_db_, std::exchange(strings_, {}));
}

void Loader::add_item(rdb::FileItem& item, const rdb::FileReader& reader) {
  if (item.kind == rdb::FileItem::Kind::kKey) return add_key(item, reader);
  if (item.kind == rdb::FileItem::Kind::kLibrary) {
    return writer_.add_function({"FUNCTION", "LOAD", "REPLACE", item.body});
  }
  if (item.kind == rdb::FileItem::Kind::kUnusedModule) return report_.unused_module(item.name);
  report_.not_copied("data of the module " + item.name, "kvorum has no modules");
}

void Loader::add_key(rdb::FileItem& item, const rdb::FileReader& reader) {
  if (!has_commands_ && item.deadline != 0 && item.deadline <= now_ms_) {
    ++expired_;
    return;
  }
  if (!target_.map().target_of(item.db)) return report_.add_unmapped_keys(item.db, 1);
  if (leaves_out(item.db, item.name)) return;
  if (const std::optional<std::string> type = rdb::unsupported_type(item.body)) {
    return writer_.refuse(redis::key_label(item.db, item.name),
                          fmt::format("kvorum lacks its type, {}", *type));
  }
  const bool is_string = static_cast<rdb::Type>(item.body.front()) == rdb::Type::kString;
  const bool as_it_is = !has_commands_ && item.body.size() <= kRestoredBytesMax &&
                        !(is_string && item.deadline == 0) && item.name != kStateKey;
  if (as_it_is) {
    report_.add_copied(1);
    Request restore{"RESTORE", {}, std::to_string(item.deadline), {}, "REPLACE", "ABSTTL"};
    restore[1] = std::move(item.name);
    restore[3] = reader.payload_of(std::move(item.body));
    return writer_.add(item.db, std::move(restore));
  }
  redis::Contents contents{.value = rdb::decode_body(item.body), .deadline = item.deadline};
  if (contents.value && is_string && item.deadline == 0) {
    return add_string(item.db, std::move(item.name),
                      std::get<rdb::String>(std::move(*contents.value)));
  }
  if (!contents.value) contents.problem = "its value is empty or invalid";
  if (has_commands_) redis::postpone_deadlines(contents, writer_.position());
  report_.add_copied(1);
  redis::write_key(writer_, item.db, item.name, contents);
}

Status Loader::add_command(Request command) {
  end_strings();
  return redis::apply_command(std::move(command), writer_).map([this](bool changes) {
    const uint64_t db = writer_.position().db;
    if (!changes) return;
    target_.map().target_of(db) ? report_.add_replayed(1) : report_.add_unmapped_command(db);
  });
}

Status Loader::finish(Progress& progress) {
  end_strings();
  Status status = writer_.flush();
  if (status && has_commands_) status = redis::restore_deadlines(target_, writer_, progress);
  if (status) status = redis::add_libraries(writer_.libraries(), target_, report_);
  if (own_ > 0) {
    cli::report(fmt::format("{} keys are left to the agents and members that maintain them", own_));
  }
  if (expired_ > 0) cli::report(fmt::format("{} keys of the file had expired", expired_));
  if (writer_.has_lost_replies()) {
    cli::report("some replies were lost in a fail-over: if they refused keys, those are not named");
  }
  return status;
}

}  // namespace kvorum::import
