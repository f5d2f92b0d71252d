#include "cli/maintenance/contents.h"

#include "base/time_text.h"
#include "cli/maintenance/etcd_contents.h"
#include "cli/printing.h"
#include "command/acl/user.h"
#include "command/batch.h"
#include "command/executable.h"
#include "command/families.h"
#include "command/qualified_command.h"
#include "script/commands.h"
#include "state/database.h"
#include "state/key_store.h"
#include "storage/store/read_only_files.h"
#include "storage/wal/wal_scan.h"

namespace kvorum::maintenance {
namespace {

namespace wal = storage::wal;

// The arguments without the numbers of databases, if this version knows which are keys.
std::vector<std::string_view> shown_words(command::Args args) {
  static const command::CommandTable kTable = [] {
    command::CommandTable table;
    command::add_families(table);
    script::add_script_commands(table);
    return table;
  }();
  if (const command::CommandSpec* spec = command::find_loggable(kTable, args)) {
    return command::shown_command(*spec, args);
  }
  return {args.begin(), args.end()};
}

std::string command_text(command::Args args) {
  const std::vector<std::string_view> words = shown_words(args);
  if (words.size() == 2 && words[0].starts_with("etcd.")) {
    return etcd_command_text(shortened(words[0]), words[1]);
  }
  std::string text;
  for (const std::string_view word : words) {
    text.append(text.empty() ? "" : " ").append(shortened(word));
  }
  if (args.empty() || !command::is_qualified(args[0])) return text;
  return fmt::format("db {}: {}", command::split_key(args[0]).database, text);
}

struct ItemText {
  std::string operator()(const command::BatchCommand& item) const {
    return command_text(item.args);
  }
  std::string operator()(const command::BatchTransaction& item) const {
    std::string text;
    for (const auto& [key, id, since] : item.watches) {
      const std::string_view shown = command::is_well_formed(key) ? command::shown_key(key) : key;
      text += fmt::format("WATCH {} at {}; ", shortened(shown), id);
    }
    text += "MULTI; ";
    for (const auto& args : item.commands) text.append(command_text(args)).append("; ");
    return text + "EXEC";
  }
  std::string operator()(const command::BatchExpireDue& item) const {
    return fmt::format("remove up to {} keys that have expired", item.most);
  }
  std::string operator()(const command::BatchNothing&) const { return "nothing"; }
  std::string operator()(const command::BatchHistoryPolicy& item) const {
    return fmt::format("keep {} bytes and {} ms of history", item.max_bytes, item.max_age_ms);
  }
  std::string operator()(const command::BatchGrace& item) const {
    return fmt::format("give keys under '{}' {} ms to renew", shortened(item.prefix),
                       item.milliseconds);
  }
  std::string operator()(const command::BatchSpaceBudget& item) const {
    return fmt::format("set the space budget to {} bytes, with {} to spare", item.limit,
                       item.spare);
  }
  std::string operator()(const command::BatchCheck& item) const {
    return fmt::format("compare up to {} bytes of the members' state, from '{}'", item.bytes_max,
                       shortened(item.from));
  }
};

void print_batch(std::string_view data) {
  fmt::print("commands\n");
  if (const auto identity = command::identity_of(data)) {
    fmt::print("    batch {} of node {}, incarnation {}\n", identity->sequence, identity->node,
               identity->incarnation);
  }
  command::BatchReader reader(data);
  for (command::BatchItem item; reader.next(item);) {
    fmt::print("    ");
    if (!reader.permissions().empty()) {
      fmt::print("as user {}: ", shortened(command::acl::decode_user(reader.permissions()).name));
    }
    fmt::print("{}\n", std::visit(ItemText{}, item));
  }
  if (!reader.ok()) fmt::print("    this version of kvorum can't read the rest\n");
}

void print_configuration(std::string_view data) {
  raft::Configuration configuration;
  if (!raft::decode(data, configuration)) return fmt::print("configuration of another version\n");
  fmt::print("configuration, feature level {}, members", configuration.level);
  for (const raft::Member& member : configuration.members) fmt::print(" {}", member.id);
  fmt::print("\n");
}

struct RecordPrinter {
  void operator()(const wal::StartRecord& start) const {
    fmt::print("  continues after entry {}, term {}\n", start.last.index, start.last.term);
  }
  void operator()(const wal::ResetRecord& reset) const {
    fmt::print("  a snapshot replaced the log up to entry {}, term {}\n", reset.last.index,
               reset.last.term);
  }
  void operator()(const raft::HardState& state) const {
    fmt::print("  hard state: term {}, vote {}, commit index {}\n", state.term, state.vote,
               state.commit);
  }
  void operator()(const wal::EntryRecord& entry) const {
    fmt::print("  entry {}, term {}, {}: ", entry.id.index, entry.id.term, utc_text(entry.stamp));
    if (entry.kind == raft::EntryKind::kCommands) return print_batch(entry.data);
    if (entry.kind == raft::EntryKind::kConfiguration) return print_configuration(entry.data);
    fmt::print("noop\n");
  }
};

bool print_segment(storage::FileSystem& files, const std::string& path, uint64_t first) {
  const auto file = files.open(path, storage::FileSystem::Mode::kOpenExisting);
  if (!file) return false;
  const auto header = wal::read_segment_header(**file, path);
  const auto print_frame = [first](std::string_view records) {
    wal::RecordReader reader(records);
    for (wal::Record record; reader.next(record);) {
      const auto* entry = std::get_if<wal::EntryRecord>(&record);
      const uint64_t index = entry != nullptr ? entry->id.index.value() : 0;
      if (index >= first) std::visit(RecordPrinter{}, record);
    }
    return ok();
  };
  return header && wal::scan_segment(**file, path, *header, print_frame);
}

void print_key(uint32_t database, std::string_view key, const storage::Record& record) {
  const storage::KeyHeader& header = record.header;
  fmt::print("  db {} {} {}", database, command::type_name(header.type), cli::printable(key));
  if (header.type == storage::ValueType::kString) fmt::print(" = {}", shortened(record.value));
  if (header.deadline != 0) fmt::print(", expires {}", utc_text(header.deadline));
  fmt::print("\n");
}

}  // namespace

std::string shortened(std::string_view bytes) {
  constexpr size_t kShownBytesMax = 60;
  const std::string shown = cli::printable(bytes.substr(0, kShownBytesMax));
  return bytes.size() <= kShownBytesMax ? shown
                                        : fmt::format("{}... ({} bytes)", shown, bytes.size());
}

void print_log(const std::string& folder, uint64_t first) {
  const auto files = storage::make_read_only_file_system();
  for (const std::string& name : files->list(folder).value_or(std::vector<std::string>())) {
    if (uint64_t sequence = 0; !wal::parse_segment_name(name, sequence)) continue;
    fmt::print("{}\n", name);
    if (!print_segment(*files, fmt::format("{}/{}", folder, name), first)) {
      fmt::print("  the rest of this segment can't be read\n");
    }
  }
}

uint64_t count_keys(storage::View& view) {
  command::KeyStore keys(view);
  uint64_t count = 0;
  for (const uint32_t database : keys.databases().in_use()) count += keys.exact_count(database);
  return count;
}

void print_keys(storage::View& view) {
  command::KeyStore keys(view);
  for (const uint32_t database : keys.databases().in_use()) {
    keys.for_each(database, {}, [&](std::string_view key, const storage::Record& record) {
      print_key(database, key, keys.whole(record));
      return true;
    });
  }
  print_etcd_keys(view);
}

}  // namespace kvorum::maintenance
