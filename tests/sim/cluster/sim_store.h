// SimStore: the state machine of a simulated node. A MemoryStore or a working set, whose
// checkpoints survive a crash. Snapshots are checkpoints that nodes of either kind can install by
// name.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "storage/store/store.h"
#include "tests/command/memory_store.h"
#include "tests/sim/cluster/mutation.h"
#include "tests/sim/cluster/working_state.h"

namespace kvorum::sim {

// An immutable state.
using Image = std::shared_ptr<const command::testing::MemoryStore>;

storage::AppliedState state_of(const Image& image);
// Returns the image without the effect of SimStore::spoil().
Image healed(const Image& image);

class SimStore final : public storage::Store {
 public:
  struct Context {
    Image& durable;                                 // what remains after a crash
    const std::map<std::string, Image>& snapshots;  // by folder
    std::function<void()> take_time;                // called between two steps; may throw
    std::function<bool()> has_room;                 // for a checkpoint or a snapshot
    std::function<bool()> step_fails;               // whether the next step of a transaction fails
    Mutation mutation = Mutation::kNone;
    std::optional<WorkingOptions> working = {};  // none: a MemoryStore
  };

  // Starts with the content of the durable image.
  explicit SimStore(Context context);

  std::unique_ptr<storage::Reader> new_reader() override;
  std::unique_ptr<storage::Reader> new_long_reader() override;
  std::unique_ptr<storage::Writer> new_writer() override;
  storage::AppliedState applied_state() override;
  Result<storage::AppliedState> checkpoint() override;
  Status backup(const std::string&) override { return fail("not on a disk"); }
  Result<std::unique_ptr<storage::BackupSource>> open_backup() override {
    return fail("not on a disk");
  }
  Result<storage::AppliedState> replace(const std::string& folder) override;
  storage::StoreStats stats() override { return {}; }

  bool has_working_set() const { return working_ != nullptr; }
  // Writes back if the working set wants it or if `forced`, and tidies. Not within a transaction.
  void maintain(bool forced);

  // Adds a key or the row of an element that no log entry has written.
  void spoil(bool element);
  bool spoiled();
  // How many snapshots it has installed.
  uint64_t replacements() const { return replacements_; }

  // A hash of everything that nodes must agree on, except the configuration.
  uint64_t hash();

 private:
  void take(const command::testing::MemoryStore& content);
  bool writing_back() const { return working_ != nullptr && working_->writing_back(); }
  uint64_t elements_hash(storage::View& view) const;

  Context context_;
  command::testing::MemoryStore memory_;  // unused if there is a working set
  std::unique_ptr<WorkingState> working_;
  uint64_t replacements_ = 0;
};

}  // namespace kvorum::sim
