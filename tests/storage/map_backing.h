// MapBacking: the tables beneath a working set, in maps. One thread. A reader keeps the tables that
// it began with, as the engine's views do.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "storage/working_set/backing.h"

namespace kvorum::storage {

class MapBacking final : public BackingWriter {
 public:
  using Rows = std::map<std::string, std::string, std::less<>>;
  // Copying it is cheap, and the copy never changes.
  struct Content {
    Content() { tables.fill(std::make_shared<Rows>()); }
    std::array<std::shared_ptr<Rows>, kTableCount> tables;
    AppliedState state;
  };

  explicit MapBacking(Content content = {}) : content_(std::move(content)) {}
  const Content& content() const { return content_; }
  void set_content(Content content) { content_ = std::move(content); }
  // Called before each step of a write-back. It may use the working set, or throw.
  void set_before_step(std::function<void()> before) { before_step_ = std::move(before); }
  uint64_t rows_written() const { return rows_written_; }
  uint64_t rows_read() const { return rows_read_; }

  std::unique_ptr<BackingReader> new_reader() { return std::make_unique<MapReader>(*this); }

  void erase_all() override {
    before_step_();
    for (const Table table : {Table::kKeys, Table::kCreated, Table::kDeadlines, Table::kElements}) {
      content_.tables[static_cast<size_t>(table)] = std::make_shared<Rows>();
    }
  }
  void write(Table table, std::span<const BackingChange> changes) override {
    before_step_();
    std::shared_ptr<Rows>& rows = content_.tables[static_cast<size_t>(table)];
    if (rows.use_count() > 1) rows = std::make_shared<Rows>(*rows);
    for (const BackingChange& change : changes) {
      if (change.value) {
        (*rows)[std::string(change.key)] = *change.value;
      } else {
        rows->erase(std::string(change.key));
      }
    }
    rows_written_ += changes.size();
  }
  void finish(const AppliedState& state) override {
    before_step_();
    content_.state = state;
  }

 private:
  class MapCursor final : public BackingCursor {
   public:
    MapCursor(const Rows& rows, Direction direction, std::string_view bound, uint64_t& reads)
        : rows_(rows), direction_(direction), at_(rows.lower_bound(bound)), reads_(reads) {
      ++reads_;
      if (direction == Direction::kForward) return;
      if (bound.empty()) at_ = rows.end();
      step_back();
    }
    bool valid() const override { return at_ != rows_.end(); }
    std::string_view key() const override { return at_->first; }
    std::string_view value() const override { return at_->second; }
    void advance() override {
      ++reads_;
      if (direction_ == Direction::kBackward) return step_back();
      ++at_;
    }

   private:
    void step_back() { at_ = at_ == rows_.begin() ? rows_.end() : std::prev(at_); }

    const Rows& rows_;
    const Direction direction_;
    Rows::const_iterator at_;
    uint64_t& reads_;
  };

  class MapReader final : public BackingReader {
   public:
    explicit MapReader(MapBacking& backing) : backing_(backing) {}
    void begin() override { tables_ = backing_.content_.tables; }
    void end() override { tables_ = {}; }
    bool renewed() const override { return false; }
    bool in_the_way() const override { return false; }

    std::optional<std::string_view> find(Table table, std::string_view key) override {
      ++backing_.rows_read_;
      const auto found = of(table).find(key);
      if (found == of(table).end()) return std::nullopt;
      return found->second;
    }
    std::unique_ptr<BackingCursor> walk(Table table, Direction direction,
                                        std::string_view bound) override {
      return std::make_unique<MapCursor>(of(table), direction, bound, backing_.rows_read_);
    }
    std::optional<std::string> random_key() override {
      const Rows& keys = of(Table::kKeys);
      if (keys.empty()) return std::nullopt;
      return std::next(keys.begin(), static_cast<ptrdiff_t>(++draws_ * 7919 % keys.size()))->first;
    }

   private:
    const Rows& of(Table table) const { return *tables_[static_cast<size_t>(table)]; }

    MapBacking& backing_;
    std::array<std::shared_ptr<Rows>, kTableCount> tables_;
    size_t draws_ = 0;
  };

  Content content_;
  std::function<void()> before_step_ = [] {};
  uint64_t rows_written_ = 0;
  uint64_t rows_read_ = 0;
};

}  // namespace kvorum::storage
