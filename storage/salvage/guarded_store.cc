#include "storage/salvage/guarded_store.h"

#include <utility>

#include "storage/store/store_folder.h"

namespace kvorum::storage {
namespace {

class GuardedReader final : public Reader, public GuardedView<View> {
 public:
  GuardedReader(std::unique_ptr<Reader> reader, const Losses& losses)
      : GuardedView(losses), reader_(std::move(reader)) {}

  View& begin() override {
    guard(reader_->begin());
    return *this;
  }
  void end() override { reader_->end(); }
  bool consistent() const override { return !has_met_loss() && reader_->consistent(); }
  void interrupt() override { reader_->interrupt(); }

 private:
  const std::unique_ptr<Reader> reader_;
};

class ServedDamagedStore final : public Store {
 public:
  explicit ServedDamagedStore(std::unique_ptr<DamagedStore> store) : store_(std::move(store)) {}

  std::unique_ptr<Reader> new_reader() override {
    return std::make_unique<GuardedReader>(store_->rows().new_reader(), store_->losses());
  }
  std::unique_ptr<Reader> new_long_reader() override {
    return std::make_unique<GuardedReader>(store_->rows().new_long_reader(), store_->losses());
  }
  std::unique_ptr<Writer> new_writer() override { return store_->rows().new_writer(); }
  AppliedState applied_state() override { return store_->rows().applied_state(); }
  Result<AppliedState> checkpoint() override { return applied_state(); }
  Status backup(const std::string&) override { return refusal(); }
  Result<std::unique_ptr<BackupSource>> open_backup() override { return refusal(); }
  ScrubResult scrub(const ScrubOptions&) override {
    return {ScrubResult::Verdict::kDamaged, refusal().value().message};
  }
  Result<AppliedState> replace(const std::string&) override { return refusal(); }
  StoreStats stats() override {
    return {.cache_bytes_used = store_->rows().bytes(),
            .file_bytes = folder_bytes(store_->folder()),
            .disk_bytes_free = free_store_bytes(store_->folder())};
  }

 private:
  tl::unexpected<Error> refusal() const {
    return fail("the store in {} is damaged: stop the node and run 'kvorum salvage'",
                store_->folder());
  }

  const std::unique_ptr<DamagedStore> store_;
};

}  // namespace

void GuardedTransaction::restore(std::string_view key) {
  if (losses_.keys.contains(key) && !kept_lost_.contains(key)) restored_.emplace(key);
}

void GuardedTransaction::put(std::string_view key, const KeyHeader& header,
                             std::string_view value) {
  restore(key);
  inner().put(key, header, value);
}

// An outdated key may be removed because of a deadline that it no longer had.
bool GuardedTransaction::erase(std::string_view key) {
  const auto loss = losses_.keys.find(key);
  if (loss != losses_.keys.end() && !loss->second.outdated) restore(key);
  return inner().erase(key);
}

void GuardedTransaction::erase_all() {
  for (const auto& [key, loss] : losses_.keys) restore(key);
  erased_all_ = true;
  inner().erase_all();
}

bool GuardedTransaction::commit() {
  if (failed()) {
    rollback();
    return false;
  }
  for (const std::string& key : std::exchange(restored_, {})) losses_.keys.erase(key);
  if (std::exchange(erased_all_, false)) {
    losses_.unnamed.clear();
    losses_.unnamed_count = 0;
  }
  return inner().commit();
}

void GuardedTransaction::rollback() {
  restored_.clear();
  erased_all_ = false;
  inner().rollback();
}

std::unique_ptr<Store> serve_damaged_store(std::unique_ptr<DamagedStore> store) {
  return std::make_unique<ServedDamagedStore>(std::move(store));
}

}  // namespace kvorum::storage
