#include "storage/store/postponed_changes.h"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/damage.h"
#include "storage/store/store_format.h"
#include "storage/store/wt_backing.h"
#include "storage/working_set/row_change.h"
#include "storage/working_set/working_set.h"

namespace kvorum::storage {
namespace {

// What the engine's cache takes for a row, besides its key and value.
constexpr uint64_t kCachedRowBytes = 96;
// Rows of this size fill most of the pages that they change, so listing them would gain nothing.
constexpr uint64_t kPageFillingBytes = 4 << 10;
// The same for the keys of adjacent rows together.
constexpr uint64_t kNeighboursBytesMin = 16 << 10;

// Measures the pages that the engine has changed, apart from the rows that were put into them.
class RewrittenPages {
 public:
  RewrittenPages(WtConnection& connection, uint64_t free_bytes) : session_(connection) {
    restart(free_bytes);
  }

  void restart(uint64_t free_bytes) {
    bytes_max_ = std::max<uint64_t>(free_bytes / 4, 2 << 20);
    WtWalk statistics(session_, "statistics:");
    excused_ = statistic_of(statistics.get(), WT_STAT_CONN_BLOCK_BYTE_WRITE);
    rows_unmeasured_ = 0;
  }
  void excuse(uint64_t bytes) { excused_ += bytes; }

  // Call this after each step. Measuring takes as long as a step, so it is only done when the limit
  // may be near.
  bool are_too_many_after(uint64_t rows) {
    constexpr uint64_t kBytesPerRowMax = 64 << 10;
    rows_unmeasured_ -= std::min(rows_unmeasured_, rows);
    if (rows_unmeasured_ > 0) return false;
    WtWalk statistics(session_, "statistics:");
    const uint64_t changed = statistic_of(statistics.get(), WT_STAT_CONN_BLOCK_BYTE_WRITE) +
                             statistic_of(statistics.get(), WT_STAT_CONN_CACHE_BYTES_DIRTY);
    if (changed >= excused_ + bytes_max_) return true;
    excused_ = std::min(excused_, changed);  // rows may have been compressed
    rows_unmeasured_ = (excused_ + bytes_max_ - changed) / kBytesPerRowMax;
    return false;
  }

 private:
  WtSession session_;
  uint64_t bytes_max_ = 0;
  uint64_t excused_ = 0;
  uint64_t rows_unmeasured_ = 0;
};

// The rows of `meta` that list the changes. Each operation is a transaction of its own.
class PostponedSteps {
 public:
  explicit PostponedSteps(WtConnection& connection)
      : session_(connection), meta_(session_.open_cursor(kMetaUri)) {}

  uint32_t format() {
    wt_check(attempt(kMetaFormat, [this] { return meta_->search(meta_); }), "read the format");
    const uint32_t format = get_u32_le(value_of(meta_).data());
    meta_->reset(meta_);
    return format;
  }
  void set_format(uint32_t format) {
    std::array<char, sizeof(format)> bytes{};
    put_u32_le(bytes.data(), format);
    put(kMetaFormat, {bytes.data(), bytes.size()});
  }

  void append(std::string_view changes) {
    std::string key(kMetaPostponed);
    ByteWriter(key).u64_be(appended_++);
    put(key, changes);
  }

  // Goes to the next step. Its changes are valid until the next call. Empty: there is none.
  std::vector<RowChange> next() {
    const int code = attempt(key_ + '\0', [this] {
      int order = 0;
      const int found = meta_->search_near(meta_, &order);
      return found == 0 && order < 0 ? meta_->next(meta_) : found;
    });
    if (code == WT_NOTFOUND) return {};
    wt_check(code, "read postponed changes");
    key_ = key_of(meta_);
    value_ = value_of(meta_);
    meta_->reset(meta_);
    std::vector<RowChange> changes;
    for (ByteReader reader(value_); !reader.done();) {
      const std::optional<RowChange> change = read_change(reader);
      if (!change) die("the store holds a list of changes that is not one. {}", kDamageAdvice);
      changes.push_back(*change);
    }
    return changes;
  }
  void remove_current() {
    wt_check(attempt(key_, [this] { return meta_->remove(meta_); }), "remove postponed changes");
  }

  void checkpoint() {
    int code = 0;
    do {
      code = session_.get()->checkpoint(session_.get(), nullptr);
    } while (wt_retryable(code));
    wt_check(code, "take a checkpoint");
  }

 private:
  template <class Operation>
  int attempt(std::string_view key, const Operation& operation) {
    for (;;) {
      set_key(meta_, key);
      if (const int code = operation(); !wt_retryable(code)) return code;
    }
  }
  void put(std::string_view key, std::string_view value) {
    const auto insert = [&] {
      set_value(meta_, value);
      return meta_->insert(meta_);
    };
    wt_check(attempt(key, insert), "postpone changes");
  }

  WtSession session_;
  WT_CURSOR* const meta_;
  uint64_t appended_ = 0;
  std::string key_{kMetaPostponed};  // no other row of `meta` comes after this
  std::string value_;
};

class SparingWriter final : public BackingWriter {
 public:
  SparingWriter(StoreEngine& engine, const FreeBytes& free_bytes)
      : engine_(engine),
        free_bytes_(free_bytes),
        direct_(new_wt_writer(engine)),
        pages_(engine.connection(), free_bytes()) {}

  void begin(const AppliedState& state) override { direct_->begin(state); }
  void erase_all() override { direct_->erase_all(); }

  void write(Table table, std::span<const BackingChange> changes) override {
    uint64_t put_bytes = 0;
    uint64_t erased_bytes = 0;
    for (const BackingChange& change : changes) {
      if (!change.value) erased_bytes += change.key.size();
      if (change.value) put_bytes += change.key.size() + change.value->size() + kCachedRowBytes;
    }
    // A row may lie in a range of elements whose erasure was postponed, and must follow that.
    const bool may_overtake = table != Table::kElements || !erases_elements_ || put_bytes == 0;
    const bool fills_pages = put_bytes + erased_bytes >= changes.size() * kPageFillingBytes;
    if (postpones_ && !(fills_pages && may_overtake)) return postpone(table, changes);
    direct_->write(table, changes);
    pages_.excuse(put_bytes);
    postpones_ = postpones_ || pages_.are_too_many_after(changes.size());
  }

  // Their pages become empty, and a list of long keys could be as large as the data.
  void erase_neighbours(Table table, std::span<const BackingChange> erasures) override {
    uint64_t bytes = 0;
    for (const BackingChange& erasure : erasures) bytes += erasure.key.size();
    bytes < kNeighboursBytesMin ? write(table, erasures) : direct_->write(table, erasures);
  }

  void finish(const AppliedState& state) override {
    direct_->finish(state);
    if (!steps_) return;
    steps_->set_format(steps_->format() | kFormatPostponed);
    steps_->checkpoint();
    write_postponed_changes(engine_, state, free_bytes_);
  }

 private:
  void postpone(Table table, std::span<const BackingChange> changes) {
    std::string step;
    for (const BackingChange& change : changes) {
      const auto kind = change.value ? RowChange::Kind::kPut : RowChange::Kind::kErase;
      append_change(step, {kind, table, change.key, change.value.value_or("")});
      erases_elements_ |= table == Table::kElements && !change.value;
    }
    if (!steps_) steps_ = std::make_unique<PostponedSteps>(engine_.connection());
    engine_.connection().begin_step();
    steps_->append(step);
  }

  StoreEngine& engine_;
  const FreeBytes free_bytes_;
  const std::unique_ptr<BackingWriter> direct_;
  RewrittenPages pages_;
  bool postpones_ = false;
  bool erases_elements_ = false;
  std::unique_ptr<PostponedSteps> steps_;
};

}  // namespace

std::unique_ptr<BackingWriter> new_sparing_writer(StoreEngine& engine,
                                                  const FreeBytes& free_bytes) {
  return std::make_unique<SparingWriter>(engine, free_bytes);
}

bool has_postponed_changes(WtConnection& connection) {
  return (PostponedSteps(connection).format() & kFormatPostponed) != 0;
}

void write_postponed_changes(StoreEngine& engine, const AppliedState& state,
                             const FreeBytes& free_bytes) {
  PostponedSteps steps(engine.connection());
  RewrittenPages pages(engine.connection(), free_bytes());
  const std::unique_ptr<BackingWriter> writer = new_wt_writer(engine);
  writer->begin(state);
  std::vector<BackingChange> rows;
  for (auto changes = steps.next(); !changes.empty(); changes = steps.next()) {
    rows.clear();
    for (const RowChange& change : changes) {
      const bool puts = change.kind == RowChange::Kind::kPut;
      rows.push_back({change.key, puts ? std::optional(change.value) : std::nullopt});
    }
    writer->write(changes.front().table, rows);
    steps.remove_current();
    if (!pages.are_too_many_after(rows.size())) continue;
    steps.checkpoint();
    pages.restart(free_bytes());
  }
  steps.set_format(steps.format() & ~kFormatPostponed);
  steps.checkpoint();
}

void load_postponed_changes(WtConnection& connection, WorkingSet& set) {
  set.redo(set.applied_state(), [&](const WorkingSet::MakeChange& make) {
    PostponedSteps steps(connection);
    for (auto changes = steps.next(); !changes.empty(); changes = steps.next()) {
      for (const RowChange& change : changes) make(change);
    }
    return true;
  });
}

}  // namespace kvorum::storage
