#include <array>
#include <string>

#include "base/compartment.h"
#include "storage/store/record_compression.h"
#include "storage/store/store_format.h"
#include "storage/store/store_tables.h"
#include "storage/store/stored_level.h"
#include "storage/store/wt_backing.h"

namespace kvorum::storage {
namespace {

// What the engine keeps in memory about a removed row, besides the row.
constexpr uint64_t kRemovalOverheadBytes = 64;
constexpr uint64_t kMoreThanAnyCache = uint64_t{1} << 42;

class WtWriter final : public BackingWriter {
 public:
  explicit WtWriter(StoreEngine& engine) : engine_(engine), session_(engine.connection()) {}

  void begin(const AppliedState& state) override {
    compresses_ = state.configuration->level.has_compressed_records();
  }
  void erase_all() override;
  void write(Table table, std::span<const BackingChange> changes) override;
  void finish(const AppliedState& state) override;

 private:
  // Runs `steps`, which returns the engine's code, in a transaction. False: the engine was short of
  // cache and has rolled it back.
  template <class Steps>
  bool attempt(const Steps& steps) {
    halt_if_failed();
    engine_.connection().begin_step();
    session_.begin();
    int code = steps();
    if (code == 0) {
      code = session_.get()->commit_transaction(session_.get(), nullptr);
    } else {
      session_.rollback();
    }
    if (code != 0 && !wt_retryable(code)) wt_fatal(code, "write to the store");
    return code == 0;
  }
  bool try_write(Table table, std::span<const BackingChange> changes);
  void erase_row_by_row(const char* uri);
  void put_meta(WT_CURSOR* meta, std::string_view name, std::string_view value);

  StoreEngine& engine_;
  WtSession session_;
  std::array<WT_CURSOR*, kTableCount> cursors_{};
  std::string escaped_;
  bool compresses_ = false;
  std::string compressed_;
};

// Truncation drops the pages that are on disk without reading them.
void WtWriter::erase_all() {
  WT_SESSION* const session = session_.get();
  for (const Table table : {Table::kKeys, Table::kCreated, Table::kDeadlines, Table::kElements}) {
    if (table == Table::kElements && !session_.has_elements()) continue;
    const char* const uri = uri_of(table);
    if (!attempt([&] { return session->truncate(session, uri, nullptr, nullptr, nullptr); })) {
      erase_row_by_row(uri);
    }
  }
  engine_.removed_bytes().fetch_add(kMoreThanAnyCache);
}

// Without a transaction, each removal is one.
void WtWriter::erase_row_by_row(const char* uri) {
  WtWalk walk(session_, uri);
  WT_CURSOR* const cursor = walk.get();
  for (int code = 0; code != WT_NOTFOUND;) {
    code = cursor->next(cursor);
    if (code == 0) code = cursor->remove(cursor);
    if (wt_retryable(code)) code = cursor->reset(cursor);
    if (code != WT_NOTFOUND) wt_check(code, "empty a table");
  }
}

bool WtWriter::try_write(Table table, std::span<const BackingChange> changes) {
  WT_CURSOR*& cursor = cursors_[static_cast<size_t>(table)];
  if (cursor == nullptr) cursor = session_.open_cursor(uri_of(table));
  uint64_t removed = 0;
  const auto apply = [&](const BackingChange& change) {
    set_key(cursor, table == Table::kKeys ? escape_key(change.key, escaped_) : change.key);
    if (change.value) {
      const bool compresses = compresses_ && table == Table::kKeys;
      set_value(cursor, compresses ? compress_record(*change.value, compressed_) : *change.value);
      return cursor->insert(cursor);
    }
    const int code = cursor->search(cursor);
    if (code != 0) return code == WT_NOTFOUND ? 0 : code;
    removed += change.key.size() + value_of(cursor).size() + kRemovalOverheadBytes;
    return cursor->remove(cursor);
  };
  const bool written = attempt([&] {
    for (const BackingChange& change : changes) {
      if (const int code = apply(change); code != 0) return code;
    }
    // Otherwise the cursor keeps its page from being evicted.
    return cursor->reset(cursor);
  });
  if (written) engine_.removed_bytes().fetch_add(removed);
  return written;
}

// A single row is written whatever the size of the cache, since no other page is held meanwhile.
void WtWriter::write(Table table, std::span<const BackingChange> changes) {
  if (table == Table::kElements && !session_.has_elements()) {
    create_elements_table(engine_.connection());
  }
  if (try_write(table, changes)) return;
  for (const BackingChange& change : changes) {
    while (!try_write(table, {&change, 1})) {
    }
  }
}

// An unchanged row is left alone, so that a checkpoint without changes writes nothing.
void WtWriter::put_meta(WT_CURSOR* meta, std::string_view name, std::string_view value) {
  const auto put = [&] {
    set_key(meta, name);
    const int code = meta->search(meta);
    if (code == 0 ? value_of(meta) == value : code != WT_NOTFOUND) return code;
    set_key(meta, name);
    set_value(meta, value);
    return meta->insert(meta);
  };
  while (!attempt(put)) {
  }
}

void WtWriter::finish(const AppliedState& state) {
  WtWalk meta(session_, kMetaUri);
  if (compresses_) {
    std::array<char, sizeof(kStoreFormat)> format{};
    put_u32_le(format.data(), kStoreFormat);
    put_meta(meta.get(), kMetaFormat, {format.data(), format.size()});
  }
  if (state.configuration_changes > 0) {
    const StoredConfiguration stored = to_stored(*state.configuration, state.configuration_changes);
    put_meta(meta.get(), kMetaConfiguration, stored.configuration);
    if (!stored.level.empty()) put_meta(meta.get(), kMetaLevel, stored.level);
  }
  std::array<char, kAppliedBytesMax> bytes{};
  put_meta(meta.get(), kMetaApplied, {bytes.data(), encode_applied(state, bytes.data())});
}

}  // namespace

std::unique_ptr<BackingWriter> new_wt_writer(StoreEngine& engine) {
  return std::make_unique<WtWriter>(engine);
}

}  // namespace kvorum::storage
