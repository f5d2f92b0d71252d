// CommandRunner: runs commands as the server does, but without a server. It checks them, logs them
// as a batch, executes the batch on a store and returns the replies. CommandTest runs every test on
// the memory store and on the real one.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/feature_level.h"
#include "command/executor.h"
#include "command/table.h"
#include "resp/protocol.h"
#include "state/history.h"
#include "storage/store/store.h"

namespace kvorum::command::testing {

using Words = std::vector<std::string>;

// The table with the families of src/command.
const CommandTable& test_table();

// A reply as resp::to_string shows it: `["a", 1, OK, (nil)]`, `(error) ERR …`.
std::string readable(std::string_view reply);

// Splits a line at spaces; there is no quoting.
Words words(std::string_view line);

// The command as the server logs it when this database is selected.
Words in_database(uint32_t database, const Words& args);

// "set 3-0 k=v", "del 4-0 k".
std::string worded(const HistoryEvent& event);

void set_feature_level(storage::Store& store, FeatureLevel level);
// Sets watch.history.versioned_prefixes to all keys, without a log entry.
void version_all_keys(storage::Store& store);

class CommandRunner {
 public:
  // A store without a configuration gets the highest feature level.
  explicit CommandRunner(storage::Store& store, MeterLimits meter_limits = {});

  // The readable reply. The second form splits its line at spaces.
  std::string run(const Words& args);
  std::string operator()(std::string_view line) { return run(words(line)); }
  // The reply's bytes.
  std::string raw(const Words& args);
  // The payload that DUMP returns.
  std::string dump(const std::string& key);
  // Runs a transaction. By default it watches no keys.
  std::string exec(const std::vector<Words>& commands, const std::vector<Watched>& watches = {});
  std::string expire_due(uint64_t most);
  // With the values of all keys.
  void keep_history(uint64_t max_bytes, uint64_t max_age_ms = 0);
  // Executes a batch as one entry, commits it and returns the replies.
  std::vector<std::string> apply(std::string batch);

  // See Meter::ask_for_memory().
  void ask_for_memory(std::function<bool()> ask) { executor_.ask_for_memory(std::move(ask)); }

  // The events of the last entry, as worded() shows them.
  std::vector<std::string> events() const;
  const EventBatch& event_batch() const { return events_; }
  // All events in the history, as worded() shows them.
  std::vector<std::string> history();
  // The store's whole history, byte for byte.
  std::string history_bytes();
  EventId modified(std::string_view key);
  storage::AppliedState applied() { return store_.applied_state(); }
  // The element rows, except those of the record of removals.
  void for_each_element_row(const storage::View::VisitElement& visit);
  uint64_t element_rows();
  // The whole contents of the store as readable text.
  std::string contents();

  UnixMillis now = 1'700'000'000'000;
  uint64_t random = 1;
  bool want_events = true;
  resp::Protocol protocol = resp::Protocol::kResp2;
  ArgumentLimits limits;
  WorkLimits work_limits;
  uint64_t sort_bytes = kSortBytesMin;
  // The number of times that an entry was executed again because its transaction failed.
  uint64_t retries = 0;
  uint64_t parts = 0;  // of the last entry
  // Of the last entry. A script counts at least the weight of its changes.
  uint64_t script_steps = 0;

 private:
  storage::Store& store_;
  std::unique_ptr<storage::Reader> reader_;
  std::unique_ptr<storage::Writer> writer_;
  Executor executor_;
  EventBatch events_;
  uint64_t index_ = 0;
};

enum class StoreKind : uint8_t {
  kMemory,
  kWiredTiger,
  // The real store with no bytes for its working set: each transaction waits for a write-back.
  kEvicting,
};

// A store of the given kind. If it is on disk, its folder is removed with it.
class TestStore {
 public:
  explicit TestStore(StoreKind kind);
  ~TestStore();
  TestStore(const TestStore&) = delete;
  TestStore& operator=(const TestStore&) = delete;
  storage::Store& get() { return *store_; }
  // The highest one by default.
  void set_feature_level(FeatureLevel level);

 private:
  std::string folder_;
  std::unique_ptr<storage::Store> store_;
};

class CommandTest : public ::testing::TestWithParam<StoreKind> {
 protected:
  TestStore store_{GetParam()};
  CommandRunner run{store_.get()};
};

struct Example {
  std::string_view line;
  std::string_view reply;
};
// Runs the lines in order and expects their replies.
void expect_replies(CommandRunner& run, const std::vector<Example>& examples);

std::string name_of_store(const ::testing::TestParamInfo<StoreKind>& info);
// The real store, and at full size the one in memory too.
std::vector<StoreKind> stores_of_costly_tests();

#define KVORUM_COMMAND_TESTS(suite)                                                       \
  INSTANTIATE_TEST_SUITE_P(On, suite,                                                     \
                           ::testing::Values(StoreKind::kMemory, StoreKind::kWiredTiger), \
                           ::kvorum::command::testing::name_of_store)
// See kvorum_costly_cases in tests/CMakeLists.txt.
#define KVORUM_COSTLY_COMMAND_TESTS(suite)                                               \
  INSTANTIATE_TEST_SUITE_P(Costly, suite, ::testing::ValuesIn(stores_of_costly_tests()), \
                           name_of_store)

}  // namespace kvorum::command::testing
