#include "tests/sim/cluster/working_state.h"

#include <array>
#include <utility>

#include "base/check.h"
#include "storage/store/store_format.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

namespace {

storage::MapBacking::Rows& table_in(const storage::MapBacking::Content& content,
                                    storage::Table table) {
  return *content.tables[static_cast<size_t>(table)];
}

storage::MapBacking::Content tables_of(command::testing::MemoryStore store) {
  using storage::Table;
  storage::MapBacking::Content content;
  for (auto& table : content.tables) table = std::make_shared<storage::MapBacking::Rows>();
  const auto reader = store.new_reader();
  storage::View& view = reader->begin();
  std::string index_key;
  view.for_each("", [&](std::string_view key, const storage::Record& record) {
    std::array<char, storage::kHeaderBytesMax> header{};
    std::string row(header.data(), storage::encode_header(record.header, header.data()));
    table_in(content, Table::kKeys).emplace(key, row.append(record.value));
    storage::make_created_key(record.header.created, key, index_key);
    table_in(content, Table::kCreated).emplace(index_key, "");
    if (record.header.deadline == 0) return true;
    storage::make_deadline_key(record.header.deadline, key, index_key);
    table_in(content, Table::kDeadlines).emplace(index_key, "");
    return true;
  });
  view.for_each_element({}, [&](std::string_view key, std::string_view value) {
    table_in(content, Table::kElements).emplace(key, value);
    return true;
  });
  view.for_each_history({}, [&](EventId first, std::string_view row) {
    storage::make_event_key(first, index_key);
    table_in(content, Table::kHistory).emplace(index_key, row);
    return true;
  });
  content.state = view.applied_state();
  reader->end();
  return content;
}

// A MemoryStore makes its own indexes, so those in the tables are checked here.
void check_indexed(const storage::MapBacking::Content& content, std::string_view key,
                   const storage::KeyHeader& header) {
  std::string index_key;
  storage::make_created_key(header.created, key, index_key);
  CHECK(table_in(content, storage::Table::kCreated).contains(index_key), "{}", key);
  if (header.deadline == 0) return;
  storage::make_deadline_key(header.deadline, key, index_key);
  CHECK(table_in(content, storage::Table::kDeadlines).contains(index_key), "{}", key);
}

void put_applied_state(storage::Transaction& transaction, const storage::AppliedState& state) {
  transaction.set_applied(state.applied, state.stamp, state.revision);
  transaction.set_partly_applied(state.items_done, state.revision);
  transaction.set_history(state.history);
  for (uint64_t i = 0; i < state.configuration_changes; ++i) {
    transaction.set_configuration(*state.configuration);
  }
  for (const storage::Proposer& proposer : state.proposers) transaction.set_proposer(proposer);
}

}  // namespace

void WorkingCounts::add(const WorkingCounts& other) {
  write_backs += other.write_backs;
  crashes += other.crashes;
  loads += other.loads;
  evicted += other.evicted;
}

// The reader with which the working set loads rows.
class WorkingState::LoadCounter final : public storage::BackingReader {
 public:
  explicit LoadCounter(WorkingState& state) : state_(state), reader_(state.backing_.new_reader()) {}

  void begin() override {
    ++state_.counts_.loads;
    reader_->begin();
  }
  void end() override { reader_->end(); }
  bool renewed() const override { return reader_->renewed(); }
  bool in_the_way() const override { return reader_->in_the_way(); }
  std::optional<std::string_view> find(storage::Table table, std::string_view key) override {
    const std::optional<std::string_view> row = reader_->find(table, key);
    storage::Record record;
    if (table == storage::Table::kKeys && row && storage::decode_record(*row, record) &&
        record.header.modified.revision > state_.first_revision_) {
      ++state_.counts_.evicted;
    }
    return row;
  }
  std::unique_ptr<storage::BackingCursor> walk(storage::Table table, storage::Direction direction,
                                               std::string_view bound) override {
    return reader_->walk(table, direction, bound);
  }
  std::optional<std::string> random_key() override { return reader_->random_key(); }

 private:
  WorkingState& state_;
  const std::unique_ptr<storage::BackingReader> reader_;
};

WorkingState::WorkingState(WorkingOptions options, const command::testing::MemoryStore& content)
    : counts_(*options.counts),
      free_turn_(std::move(options.free_turn)),
      backing_(tables_of(content)),
      first_revision_(backing_.content().state.revision) {
  backing_.set_before_step([this, before_step = std::move(options.before_step)] {
    if (before_step) before_step();
    free_turn_();
  });
  storage::WorkingSetOptions set_options;
  set_options.bytes_max = options.bytes_max;
  // The working set makes its own reader while it is constructed. Later ones belong to views.
  set_options.new_backing_reader = [this]() -> std::unique_ptr<storage::BackingReader> {
    if (set_ == nullptr) return std::make_unique<LoadCounter>(*this);
    return backing_.new_reader();
  };
  set_ = std::make_unique<storage::WorkingSet>(std::move(set_options), backing_.content().state);
}

void WorkingState::write_back() {
  CHECK(!writing_back_);
  free_turn_();
  writing_back_ = true;
  try {
    set_->write_back(backing_);
  } catch (const PowerCut&) {
    ++counts_.crashes;
    throw;
  }
  writing_back_ = false;
  ++counts_.write_backs;
}

command::testing::MemoryStore WorkingState::written() const {
  using storage::Table;
  CHECK(!writing_back_);
  const storage::MapBacking::Content& content = backing_.content();
  command::testing::MemoryStore store;
  const auto writer = store.new_writer();
  storage::Transaction& transaction = writer->begin();
  for (const auto& [key, row] : table_in(content, Table::kKeys)) {
    storage::Record record;
    CHECK(storage::decode_record(row, record));
    check_indexed(content, key, record.header);
    transaction.put(key, record.header, record.value);
  }
  for (const auto& [key, value] : table_in(content, Table::kElements)) {
    transaction.put_element(key, value);
  }
  for (const auto& [key, row] : table_in(content, Table::kHistory)) {
    transaction.append_history(storage::event_of(key), row);
  }
  put_applied_state(transaction, content.state);
  CHECK(transaction.commit());
  CHECK(store.applied_state() == content.state, "the tables do not match their applied state");
  CHECK(table_in(content, Table::kCreated).size() == content.state.key_count);
  CHECK(table_in(content, Table::kDeadlines).size() == content.state.expiring_count);
  return store;
}

void WorkingState::replace(const command::testing::MemoryStore& content) {
  CHECK(!writing_back_);
  set_->replace([&](const storage::WorkingSet::Exchanged& exchanged) {
    backing_.set_content(tables_of(content));
    first_revision_ = backing_.content().state.revision;
    exchanged(backing_.content().state);
  });
}

}  // namespace kvorum::sim
