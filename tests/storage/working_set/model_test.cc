// Random changes, rollbacks, reads, write-backs and packing, also interleaved, compared with a map.
// The budgets range from none, so that everything is evicted, to more than is ever needed.
#include <random>

#include "tests/base/sanitized.h"
#include "tests/storage/working_set/working_set_fixture.h"

namespace kvorum::storage {
namespace {

using ModelRows = MapBacking::Rows;
using RowList = std::vector<std::pair<std::string, std::string>>;

struct Model {
  ModelRows keys;
  ModelRows elements;
};

class WorkingSetModel : public WorkingSetTest, public testing::WithParamInterface<uint64_t> {
 protected:
  struct OpenView {
    std::unique_ptr<Reader> reader;
    View* view;
    Model model;
    bool may_be_lost;
  };

  size_t below(size_t end) { return random_() % end; }

  // Short and long common prefixes, and keys that differ only in their number of zeros.
  std::string key_number(size_t number) {
    switch (number % 4) {
      case 0:
        return fmt::format("{}", number);
      case 1:
        return fmt::format("{}{:06}", std::string(38 + number / 1000, 'p'), number);
      case 2:
        return fmt::format("z{}", number / 200) + std::string(number / 4 % 50, '\0');
      default:
        return std::string(number / 4 % 12 + 1, '\xff') + fmt::format("{}", number / 48);
    }
  }
  std::string any_key() { return key_number(below(range_)); }

  // Its ends are rows or not.
  void erase_range(Transaction& transaction, ModelRows& rows, const std::string& first,
                   size_t most) {
    std::string last = first;
    for (auto at = rows.lower_bound(first); at != rows.end() && most > 0; ++at, --most) {
      last = at->first;
    }
    if (below(2) == 0) last.push_back('\0');
    transaction.erase_elements(first, last);
    rows.erase(rows.lower_bound(first), rows.upper_bound(last));
  }

  // Neighbours, and rows among others that exist.
  void put_together(Transaction& transaction, ModelRows& rows, size_t first) {
    ModelRows added;
    const size_t step = 1 + below(12);
    for (size_t i = below(100); i-- > 0;) {
      const std::string key = key_number(first + step * i);
      rows[key] = added[key] = fmt::format("{}", random_() >> below(64));
    }
    std::vector<ElementRow> ascending;
    for (const auto& [key, value] : added) ascending.push_back({key, value});
    transaction.put_elements(ascending);
  }

  void change_elements(Transaction& transaction, ModelRows& rows) {
    const size_t first = below(range_);
    const size_t run = below(8) == 0 ? below(200) : 1;
    if (below(8) == 0) {
      put_together(transaction, rows, first);
    } else if (below(5) < 3) {
      for (size_t i = 0; i < run; ++i) {
        const std::string key = key_number(first + 4 * i);
        rows[key] = fmt::format("{}", random_() >> below(64));
        transaction.put_element(key, rows[key]);
      }
    } else if (below(2) == 0) {
      transaction.erase_element(key_number(first));
      rows.erase(key_number(first));
    } else if (below(3) == 0) {
      erase_range(transaction, rows, key_number(first), run * (1 + below(4)));
    } else {
      size_t left = run;
      transaction.for_each_element(key_number(first), [&](std::string_view key, std::string_view) {
        transaction.erase_element(key);
        EXPECT_EQ(rows.erase(std::string(key)), 1U);
        return --left > 0 && left < run;
      });
    }
  }

  void change(Transaction& transaction, Model& model) {
    const std::string key = below(100) == 0 ? "" : any_key();
    if (below(5000) == 0) {
      transaction.erase_all();
      model = {};
    } else if (below(3) > 0) {
      change_elements(transaction, model.elements);
    } else if (below(3) == 0) {
      EXPECT_EQ(transaction.erase(key), model.keys.erase(key) == 1);
    } else {
      model.keys[key] = fmt::format("{}", below(1000));
      transaction.put(key, made_at(++revision_, 0, below(3)), model.keys[key]);
    }
  }

  // Returns whether the view agrees.
  bool look(View& view, const Model& model) {
    const ModelRows& rows = model.elements;
    const std::string key = any_key();
    const size_t most = 1 + below(below(4) == 0 ? 300 : 3);
    RowList seen;
    RowList expected;
    const auto note = [&](std::string_view met, std::string_view value) {
      seen.emplace_back(met, value);
      return seen.size() < most;
    };
    auto at = rows.lower_bound(key);
    switch (below(6)) {
      case 0:
        view.for_each_element(key, note);
        while (at != rows.end() && expected.size() < most) expected.emplace_back(*at++);
        return seen == expected;
      case 1:
        view.for_each_element_back(key, note);
        while (at != rows.begin() && expected.size() < most) expected.emplace_back(*--at);
        return seen == expected;
      case 2: {
        for (size_t i = 1; i < most && at != rows.end(); ++i) ++at;
        const std::optional<std::string> found = view.element_after(key, most - 1);
        if (at == rows.end()) return !found;
        return found == at->first && view.count_elements(key, at->first) == most - 1;
      }
      case 3: {
        const std::optional<Record> record = view.get(key);
        return record ? model.keys.contains(key) && model.keys.at(key) == record->value
                      : !model.keys.contains(key);
      }
      case 4: {
        const std::optional<std::string> drawn = view.random_key(random_());
        return drawn ? model.keys.contains(*drawn) : model.keys.empty();
      }
      default:
        const std::optional<std::string_view> value = view.element(key);
        return rows.contains(key) ? value == at->second : !value;
    }
  }

  void transact() {
    Model changed = model_;
    const bool brief = below(2) == 0;
    Transaction& transaction = brief ? writer_->begin_brief() : writer_->begin();
    for (size_t left = below(30); left > 0; --left) {
      change(transaction, changed);
      ASSERT_TRUE(look(transaction, changed));
    }
    if (!brief && below(3) == 0) return transaction.rollback();
    ASSERT_TRUE(transaction.commit());
    model_ = std::move(changed);
  }

  void read() {
    if (views_.size() < 3) {
      const bool is_short = below(3) > 0;
      auto reader = is_short ? set_->new_reader() : set_->new_long_reader();
      View* view = &reader->begin();
      views_.push_back({std::move(reader), view, model_, is_short});
      ASSERT_TRUE(look(*view, model_));
    }
    const auto open = views_.begin() + static_cast<ptrdiff_t>(below(views_.size()));
    for (int i = 0; i < 10; ++i) {
      ASSERT_TRUE(look(*open->view, open->model) || !open->reader->consistent());
    }
    ASSERT_TRUE(open->reader->consistent() || open->may_be_lost);
    if (below(3) > 0) return;
    open->reader->end();
    views_.erase(open);
  }

  void write_back() {
    const Model frozen = model_;
    set_->write_back(backing_);
    const auto& tables = backing_.content().tables;
    ASSERT_EQ(*tables[static_cast<size_t>(Table::kElements)], frozen.elements);
    ASSERT_EQ(tables[static_cast<size_t>(Table::kKeys)]->size(), frozen.keys.size());
    for (size_t table = 0; follower_ && table < kTableCount; ++table) {
      ASSERT_EQ(*followed_.content().tables[table], *tables[table]) << "table " << table;
    }
    written_ = frozen;
    View& view = reader_->begin();
    const std::map<std::string, std::string> keys(model_.keys.begin(), model_.keys.end());
    EXPECT_EQ(contents(view), keys);
    expect_indexes_match(view);
    reader_->end();
  }

  // Another working set follows by the ChangeSets alone.
  void begin_to_follow() {
    follower_.reset();
    followed_.set_content(backing_.content());
    follower_.emplace(
        WorkingSetOptions{.bytes_max = below(2) * 100'000,
                          .new_backing_reader = [this] { return followed_.new_reader(); }},
        followed_.content().state);
    set_->pass_changes_to([this](std::unique_ptr<ChangeSet> changes) { follow(*changes); });
  }

  void follow(const ChangeSet& changes) {
    if (!follower_) return;
    std::string encoded;
    const auto collect = [&encoded](std::string_view some) {
      return !encoded.append(some).empty();
    };
    // After erase_all(), or with a small budget.
    if (!changes.encode(UINT64_MAX, collect)) return follower_.reset();
    ASSERT_EQ(follower_->applied_state(), changes.from());
    follower_->redo(changes.to(), [&encoded](const WorkingSet::MakeChange& make) {
      for (ByteReader reader(encoded); !reader.done();) make(read_change(reader).value());
      return true;
    });
    ++followed_sets_;
    if (changes.is_written_back()) follower_->write_back(followed_);
  }

  std::mt19937_64 random_{GetParam()};
  const size_t range_ = GetParam() % 2 == 0 ? 400 : static_cast<size_t>(scaled(6000, 1200, 1200));
  uint64_t revision_ = 0;
  Model model_;
  Model written_;
  std::vector<OpenView> views_;
  MapBacking followed_;
  std::optional<WorkingSet> follower_;
  int followed_sets_ = 0;
};

TEST_P(WorkingSetModel, AgreesWithAMap) {
  constexpr std::array<uint64_t, 4> kBudgets = {0, 30'000, 150'000, 1 << 30};
  uint64_t hole_bytes = 0;
  holes_ = {[&hole_bytes] { return hole_bytes += 1 << 30; },
            [this](const void*) { return below(2) == 0; }};
  open(kBudgets[GetParam() / 2 % kBudgets.size()]);
  begin_to_follow();
  backing_.set_before_step([this] {
    if (below(4) == 0) below(2) == 0 ? transact() : read();
    if (below(16) == 0) set_->cut_changes();
    if (below(16) == 0) set_->tidy();
  });
  const int steps = scaled(kSanitized ? 400 : 2000, 150, 80);
  for (int step = 0; step < steps && !HasFailure(); ++step) {
    const size_t choice = below(100);
    if (choice < 50) {
      transact();
    } else if (choice < 80) {
      read();
    } else if (choice < 90) {
      set_->cut_changes();
    } else if (choice < 92) {
      set_->tidy();
    } else if (choice < 99) {
      write_back();
      for (size_t left = below(8); left > 0; --left) set_->tidy();
    } else {
      views_.clear();
      open(kBudgets[below(kBudgets.size())]);
      model_ = written_;
      begin_to_follow();
    }
  }
  if (kBudgets[GetParam() / 2 % kBudgets.size()] > 1 << 20) {
    EXPECT_GT(followed_sets_, 0);
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, WorkingSetModel, testing::Range<uint64_t>(0, 8));

}  // namespace
}  // namespace kvorum::storage
