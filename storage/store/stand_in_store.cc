#include "storage/store/stand_in_store.h"

#include <filesystem>
#include <utility>

#include "base/check.h"
#include "storage/store/frozen_store.h"
#include "storage/store/store_folder.h"
#include "storage/store/store_scrub.h"
#include "storage/store/store_swap.h"
#include "storage/store/store_tables.h"
#include "storage/store/wt_backing.h"
#include "storage/working_set/working_set.h"

namespace kvorum::storage {
namespace {

class NoRows final : public BackingReader {
 public:
  void begin() override {}
  void end() override {}
  bool renewed() const override { return false; }
  bool in_the_way() const override { return false; }
  std::optional<std::string_view> find(Table, std::string_view) override { return std::nullopt; }
  std::unique_ptr<BackingCursor> walk(Table, Direction, std::string_view) override {
    return std::make_unique<End>();
  }
  std::optional<std::string> random_key() override { return std::nullopt; }

 private:
  struct End final : BackingCursor {
    bool valid() const override { return false; }
    std::string_view key() const override { return {}; }
    std::string_view value() const override { return {}; }
    void advance() override {}
  };
};

class StandInStore final : public Store {
 public:
  StandInStore(std::string folder, const AppliedState& state)
      : folder_(std::move(folder)),
        set_({.new_backing_reader = [] { return std::make_unique<NoRows>(); }}, state) {}

  std::unique_ptr<Reader> new_reader() override { return set_.new_reader(); }
  std::unique_ptr<Writer> new_writer() override { return set_.new_writer(); }
  AppliedState applied_state() override { return set_.applied_state(); }
  Result<AppliedState> checkpoint() override { return set_.applied_state(); }
  // They were made from the wrong data.
  void open_redo(const std::string& folder, const std::function<bool(raft::EntryId)>&) override {
    std::error_code ignored;
    std::filesystem::remove_all(folder, ignored);
  }
  Status backup(const std::string&) override { return refusal(); }
  Result<std::unique_ptr<BackupSource>> open_backup() override { return refusal(); }
  ScrubResult scrub(const ScrubOptions& options) override { return scrub_folder(folder_, options); }

  Result<AppliedState> replace(const std::string& folder) override {
    if (replaced_) return fail("the store in {} has just been replaced", folder_);
    const Status ready =
        prepare_swap(folder_, folder).and_then([&] { return sync_store_files(folder); });
    if (!ready) return tl::unexpected(ready.error());
    Result<AppliedState> state = inspect_store(folder);
    if (!state) return state;
    const Status swapped =
        swap_store_folders(folder_, folder).and_then([this] { return set_swapped_aside(folder_); });
    if (!swapped) die("the state machine was to be replaced: {}", swapped.error().message);
    set_.replace([&state](const WorkingSet::Exchanged& exchanged) { exchanged(*state); });
    replaced_ = true;
    return state;
  }

  StoreStats stats() override {
    return {.file_bytes = folder_bytes(folder_), .disk_bytes_free = free_store_bytes(folder_)};
  }

 private:
  tl::unexpected<Error> refusal() const {
    return fail("the store in {} is being rebuilt", folder_);
  }

  const std::string folder_;
  WorkingSet set_;
  bool replaced_ = false;
};

}  // namespace

Result<std::unique_ptr<Store>> open_stand_in(const std::string& folder, const AppliedState& state) {
  if (Result<bool> settled = settle_swap(folder); !settled) return tl::unexpected(settled.error());
  return std::make_unique<StandInStore>(folder, state);
}

Status remove_rows_of_store(const std::string& folder) {
  for (const char* name : {"keys.wt", "created.wt", "deadlines.wt", "elements.wt", "history.wt"}) {
    std::error_code error;
    std::filesystem::remove(std::filesystem::path(folder) / name, error);
    if (error) return fail("could not remove {}/{}: {}", folder, name, error.message());
  }
  return sync_path(folder);
}

Status advance_store_without_rows(const std::string& folder, const AppliedState& state) {
  constexpr uint64_t kFreeBytesMin = 256 << 10;
  if (std::error_code error; std::filesystem::exists(folder + "/keys.wt", error) || error) {
    return fail("the store in {} has its rows", folder);
  }
  if (Status removed = remove_rows_of_store(folder); !removed) return removed;
  if (free_store_bytes(folder) < kFreeBytesMin) return fail("the disk of {} is full", folder);
  auto connection = open_engine({folder, kLookCacheBytes}, Presence::kOnlyMeta);
  if (!connection) return tl::unexpected(connection.error());
  StoreEngine engine(std::move(*connection));
  new_wt_writer(engine)->finish(state);
  WtSession session(engine.connection());
  return take_checkpoint(session, folder);
}

}  // namespace kvorum::storage
