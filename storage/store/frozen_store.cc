#include "storage/store/frozen_store.h"

#include <filesystem>
#include <utility>

#include "storage/store/frozen_files.h"
#include "storage/store/postponed_changes.h"
#include "storage/store/store_folder.h"
#include "storage/store/store_swap.h"
#include "storage/store/store_tables.h"
#include "storage/store/store_verify.h"
#include "storage/store/wt_backing.h"
#include "storage/working_set/working_set.h"

namespace kvorum::storage {
namespace {

constexpr uint64_t kFrozenSetBytes = uint64_t{1} << 30;

class FrozenEngine final : public FrozenStore {
 public:
  // The working set is never written back. It holds only what change() uses.
  FrozenEngine(std::unique_ptr<FrozenFiles> files, std::unique_ptr<WtConnection> connection,
               const AppliedState& state)
      : files_(std::move(files)),
        engine_(std::move(connection)),
        set_({.bytes_max = kFrozenSetBytes,
              .new_backing_reader = [this] { return new_wt_reader(engine_); }},
             state),
        reader_(set_.new_long_reader()) {
    load_postponed_changes(engine_.connection(), set_);
    view_ = &reader_->begin();
  }
  View& view() override { return *view_; }
  void change(const std::function<void(Writer&)>& write) override {
    reader_->end();
    write(*set_.new_writer());
    view_ = &reader_->begin();
  }

 private:
  std::unique_ptr<FrozenFiles> files_;
  StoreEngine engine_;
  WorkingSet set_;
  std::unique_ptr<Reader> reader_;
  View* view_ = nullptr;
};

}  // namespace

Result<AppliedState> inspect_store(const std::string& store_folder, Inspection depth) {
  const std::string folder = folder_before_settling(store_folder);
  std::error_code error;
  if (!std::filesystem::exists(folder, error) && !error) return AppliedState();
  const Result<bool> recorded = examine_store_folder(folder);
  if (!recorded) return tl::unexpected(recorded.error());
  if (!*recorded) return AppliedState();
  FrozenFiles files;
  if (Status frozen = files.add_folder(folder); !frozen) return tl::unexpected(frozen.error());
  const auto connection = files.connect({folder, kLookCacheBytes}, depth == Inspection::kOnlyState
                                                                       ? Presence::kOnlyMeta
                                                                       : Presence::kMakeIfMissing);
  if (!connection) return tl::unexpected(connection.error());
  return read_checkpointed_state(**connection, folder);
}

Result<std::unique_ptr<FrozenStore>> FrozenStore::open_verified(const std::string& folder,
                                                                uint64_t cache_bytes) {
  auto files = std::make_unique<FrozenFiles>();
  if (Status frozen = files->add_folder(folder); !frozen) return tl::unexpected(frozen.error());
  if (auto found = examine_store_folder(folder); !found) return tl::unexpected(found.error());
  auto connection = files->connect({folder, cache_bytes});
  if (!connection) return tl::unexpected(connection.error());
  const Result<AppliedState> state = verify_tables(**connection, folder);
  if (!state) return tl::unexpected(state.error());
  return std::make_unique<FrozenEngine>(std::move(files), std::move(*connection), *state);
}

Result<std::unique_ptr<FrozenStore>> FrozenStore::open(BackupSource& source,
                                                       const std::string& name,
                                                       uint64_t cache_bytes) {
  auto files = std::make_unique<FrozenFiles>();
  for (size_t i = 0; i < source.files().size(); ++i) {
    const BackupSource::File& file = source.files()[i];
    files->add(file.name, file.bytes, [&source, i](uint64_t offset, std::span<char> into) {
      return source.read(i, offset, into).value_or(0) == into.size();
    });
  }
  StoreOptions options{name, cache_bytes};
  options.watch.damaged = [&source](std::string_view what) { source.report_damage(what); };
  auto connection = files->connect(std::move(options));
  if (!connection) return tl::unexpected(connection.error());
  return std::make_unique<FrozenEngine>(std::move(files), std::move(*connection),
                                        source.applied_state());
}

}  // namespace kvorum::storage
