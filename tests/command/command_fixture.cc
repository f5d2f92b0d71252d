#include "command_fixture.h"

#include <filesystem>
#include <sstream>

#include "base/check.h"
#include "base/feature_level.h"
#include "command/acl/stored_users.h"
#include "command/etcd/etcd_commands.h"
#include "command/executable.h"
#include "command/families.h"
#include "command/qualified_command.h"
#include "command/settings/settings_command.h"
#include "command/shared/cache_commands.h"
#include "memory_store.h"
#include "resp/reply_parser.h"
#include "script/commands.h"
#include "state/collection/due_work.h"
#include "state/collection/packed.h"
#include "state/collection/stored.h"
#include "state/database.h"
#include "state/history_values.h"
#include "tests/base/sanitized.h"
#include "tests/base/scratch.h"

namespace kvorum::command::testing {

const CommandTable& test_table() {
  static const CommandTable* table = [] {
    auto* made = new CommandTable;
    add_families(*made);
    script::add_script_commands(*made);
    made->add(acl::stored_user_commands());
    made->add(etcd_commands());
    made->add(cache_commands());
    made->add(settings_commands());
    return made;
  }();
  return *table;
}

std::string readable(std::string_view reply) {
  resp::ReplyParser parser;
  parser.feed(reply);
  auto value = parser.next();
  if (!value || !*value || parser.buffered() != 0) return "(malformed) " + std::string(reply);
  return resp::to_string(**value);
}

Words words(std::string_view line) {
  std::istringstream in{std::string(line)};
  Words list;
  for (std::string word; in >> word;) list.push_back(word);
  return list;
}

Words in_database(uint32_t database, const Words& args) {
  const std::vector<std::string_view> views(args.begin(), args.end());
  const CommandSpec* spec = test_table().find(views);
  if (spec == nullptr || !test_table().refusal(spec, views).empty()) return args;
  QualifiedCommand qualified;
  const Args result = qualified.set(*spec, views, database);
  return {result.begin(), result.end()};
}

std::string worded(const HistoryEvent& event) {
  std::string text = fmt::format("{} {} {}", event.kind->name, event.id, event.key);
  if (event.value) text += fmt::format("={}", *event.value);
  return text;
}

void set_feature_level(storage::Store& store, FeatureLevel level) {
  raft::Configuration configuration;
  configuration.level = level;
  auto writer = store.new_writer();
  storage::Transaction& transaction = writer->begin();
  apply_configuration(transaction, configuration);
  CHECK(transaction.commit());
}

void version_all_keys(storage::Store& store) {
  std::string stored = "\1";  // the number of changes
  append_packed(stored, "");
  auto writer = store.new_writer();
  // A test may have planned a failure of the store.
  for (bool is_stored = false; !is_stored;) {
    storage::Transaction& transaction = writer->begin();
    transaction.put_element(std::string(kAfterBodies) + "Cv", stored);
    is_stored = transaction.commit();
  }
}

CommandRunner::CommandRunner(storage::Store& store, MeterLimits meter_limits)
    : store_(store),
      reader_(store.new_reader()),
      writer_(store.new_writer()),
      executor_(test_table(), kPartWeightMax, meter_limits),
      index_(store.applied_state().applied.index.value()) {
  if (store.applied_state().configuration_changes == 0) set_feature_level(store, kFeatureLevelMax);
}

std::string CommandRunner::run(const Words& args) {
  return readable(raw(args));
}

std::string CommandRunner::raw(const Words& args) {
  const std::vector<std::string_view> views(args.begin(), args.end());
  std::string out;
  resp::ReplyWriter reply(out, protocol);
  const CommandSpec* spec = test_table().find(views);
  const std::string refusal = test_table().refusal(spec, views);
  if (!refusal.empty()) {
    reply.error(refusal);
    return out;
  }
  events_.clear();
  limits.feature_level = applied().configuration->level;
  if (!admissible(*spec, views, limits, reply)) return out;
  if (const auto* read = std::get_if<Read>(&spec->handler)) {
    // As in a server, a read whose view is lost to a write-back begins again.
    for (bool again = false;; again = true, out.clear()) {
      Keyspace keys(reader_->begin(), now, random);
      resp::ReplyWriter attempt(out, protocol);
      run_read(*read, keys, views, attempt);
      const bool whole = reader_->consistent();
      reader_->end();
      if (whole || again) return out;
    }
  }
  BatchBuilder batch(limits.value_bytes_max);
  batch.set_work_limits(work_limits);
  batch.add(views);
  return apply(batch.take()).front();
}

std::string CommandRunner::dump(const std::string& key) {
  const std::string reply = raw({"DUMP", key});
  const size_t begin = reply.find('\n') + 1;
  return reply.substr(begin, reply.size() - begin - 2);
}

std::string CommandRunner::exec(const std::vector<Words>& commands,
                                const std::vector<Watched>& watches) {
  BatchBuilder batch(limits.value_bytes_max);
  batch.set_work_limits(work_limits);
  batch.add_transaction(watches, commands);
  return readable(apply(batch.take()).front());
}

std::string CommandRunner::expire_due(uint64_t most) {
  BatchBuilder batch(limits.value_bytes_max);
  batch.add_expire_due(most);
  return apply(batch.take()).front();
}

void CommandRunner::keep_history(uint64_t max_bytes, uint64_t max_age_ms) {
  if (applied().configuration->level.has_versioned_prefixes()) version_all_keys(store_);
  BatchBuilder batch(limits.value_bytes_max);
  batch.add_history_policy(max_bytes, max_age_ms);
  apply(batch.take());
}

std::vector<std::string> CommandRunner::apply(std::string batch) {
  raft::Entry entry;
  entry.id = {raft::Term(1), raft::Index(++index_)};
  entry.kind = raft::EntryKind::kCommands;
  entry.stamp = now;
  entry.data = std::move(batch);
  const std::vector<resp::Protocol> protocols(BatchReader(entry.data).items(), protocol);
  ReplyBuffer replies;
  events_.clear();
  parts = 0;
  executor_.set_sort_bytes(sort_bytes);
  for (Executed executed = Executed::kFailed; executed != Executed::kDone;) {
    const size_t events_before = events_.size();
    const ReplyBuffer::Mark replies_before = replies.mark();
    storage::Transaction& transaction = writer_->begin();
    executed = executor_.execute(entry, transaction, want_events ? &events_ : nullptr, protocols,
                                 &replies);
    if (executed == Executed::kFailed) {
      transaction.rollback();
    } else if (transaction.commit()) {
      executor_.committed();
      ++parts;
      continue;
    }
    executor_.rolled_back();
    executed = Executed::kFailed;
    ++retries;
    events_.cut(events_before);
    replies.cut(replies_before);
  }
  script_steps = 0;
  for (const auto& [item, trace] : replies.scripts) script_steps += trace.steps;
  std::vector<std::string> list;
  for (size_t i = 0; i < replies.items(); ++i) list.emplace_back(replies.reply(i));
  return list;
}

std::vector<std::string> CommandRunner::events() const {
  std::vector<std::string> list;
  for (const HistoryEvent& event : events_) list.push_back(worded(event));
  return list;
}

std::vector<std::string> CommandRunner::history() {
  std::vector<std::string> list;
  storage::View& view = reader_->begin();
  const EventId floor = view.applied_state().history.floor;
  HistoryValues values;
  view.for_each_history(floor, [&](EventId first, std::string_view row) {
    HistoryRowReader rows(first, row);
    HistoryEvent event;
    while (rows.next(event)) {
      if (event.id <= floor) continue;
      size_t budget = SIZE_MAX;
      if (!event.delta.empty()) event.value = values.value_of(event, view, *reader_, budget);
      list.push_back(worded(event));
    }
    EXPECT_TRUE(rows.ok());
    return true;
  });
  reader_->end();
  return list;
}

std::string CommandRunner::history_bytes() {
  std::string text;
  storage::View& view = reader_->begin();
  const storage::HistoryState& history = view.applied_state().history;
  text += fmt::format("max {} {} floor {} last {} oldest {} at {} bytes {}\n", history.max_bytes,
                      history.max_age_ms, history.floor, history.last, history.oldest,
                      history.oldest_stamp, history.bytes);
  uint64_t bytes = 0;
  view.for_each_history({}, [&](EventId first, std::string_view row) {
    text += fmt::format("{} {}\n", first, row);
    bytes += row.size() + storage::kHistoryKeyBytes;
    return true;
  });
  EXPECT_EQ(bytes, view.applied_state().history.bytes);
  reader_->end();
  return text;
}

EventId CommandRunner::modified(std::string_view key) {
  const auto header = reader_->begin().header(key);
  reader_->end();
  return header ? header->modified : EventId{};
}

static bool is_row_of_removals(std::string_view row) {
  return row.starts_with(due_row(kNeverDue, DueWork::kRemovals));
}

void CommandRunner::for_each_element_row(const storage::View::VisitElement& visit) {
  reader_->begin().for_each_element({}, [&](std::string_view row, std::string_view value) {
    return is_row_of_removals(row) || visit(row, value);
  });
  reader_->end();
}

uint64_t CommandRunner::element_rows() {
  uint64_t rows = 0;
  for_each_element_row([&rows](std::string_view, std::string_view) { return ++rows > 0; });
  return rows;
}

std::string CommandRunner::contents() {
  std::string text;
  storage::View& view = reader_->begin();
  view.for_each("", [&](std::string_view key, const storage::Record& record) {
    text += fmt::format("{} type {} modified {} created {} deadline {} value {}\n", key,
                        static_cast<int>(record.header.type), record.header.modified,
                        record.header.created, record.header.deadline, record.value);
    return true;
  });
  text += "created:";
  view.for_each_created_before(std::nullopt, [&](EventId, std::string_view key) {
    text += fmt::format(" {}", key);
    return true;
  });
  std::string elements;
  std::string removals;
  view.for_each_element({}, [&](std::string_view key, std::string_view value) {
    (is_row_of_removals(key) ? removals : elements) += fmt::format(" {}={}", key, value);
    return true;
  });
  text += fmt::format("\nelements:{}\nremovals:{}", elements, removals);
  const storage::AppliedState& state = view.applied_state();
  text += fmt::format("\nrevision {} keys {}\n", state.revision, state.key_count);
  reader_->end();
  return text;
}

TestStore::TestStore(StoreKind kind) {
  if (kind == StoreKind::kMemory) {
    store_ = std::make_unique<MemoryStore>();
    set_feature_level(kFeatureLevelMax);
    return;
  }
  folder_ = new_scratch_folder();
  storage::StoreOptions options;
  options.folder = folder_ + "/store";
  options.cache_bytes = kind == StoreKind::kEvicting ? 1 << 20 : 512 << 20;
  auto opened = storage::Store::open(options);
  CHECK(opened.has_value(), "{}", opened.error().message);
  store_ = std::move(*opened);
  set_feature_level(kFeatureLevelMax);
}

void TestStore::set_feature_level(FeatureLevel level) {
  testing::set_feature_level(*store_, level);
}

TestStore::~TestStore() {
  store_.reset();
  if (!folder_.empty()) std::filesystem::remove_all(folder_);
}

std::string name_of_store(const ::testing::TestParamInfo<StoreKind>& info) {
  if (info.param == StoreKind::kEvicting) return "Evicting";
  return info.param == StoreKind::kMemory ? "Memory" : "WiredTiger";
}

std::vector<StoreKind> stores_of_costly_tests() {
  if (full_size()) return {StoreKind::kMemory, StoreKind::kWiredTiger};
  return {StoreKind::kWiredTiger};
}

void expect_replies(CommandRunner& run, const std::vector<Example>& examples) {
  for (const Example& example : examples) {
    EXPECT_EQ(run(example.line), example.reply) << example.line;
  }
}

}  // namespace kvorum::command::testing
