// GuardedView: a view of a DamagedStore that notices when a result would depend on a key in Losses.
// It then shows no such key, and has_met_loss() becomes true. Element rows are only guarded in
// Losses::body: the others are reached through their key. `Interface` is View or Transaction. One
// thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "storage/salvage/losses.h"
#include "storage/store/store.h"

namespace kvorum::storage {

template <class Interface>
class GuardedView : public Interface {
 public:
  explicit GuardedView(const Losses& losses) : losses_(losses) {}

  void guard(Interface& inner) {
    inner_ = &inner;
    met_loss_ = met_hole_ = false;
  }
  bool has_met_loss() const { return met_loss_ || met_hole_; }
  // Whether the loss is one of Losses::body_holes.
  bool has_met_hole() const { return met_hole_; }

  std::optional<Record> get(std::string_view key) final {
    const std::optional<Record> record = inner_->get(key);
    return may_show(key, record ? &record->header : nullptr) ? record : std::nullopt;
  }
  std::optional<KeyHeader> header(std::string_view key) final {
    const std::optional<KeyHeader> header = inner_->header(key);
    return may_show(key, header ? &*header : nullptr) ? header : std::nullopt;
  }
  void for_each(std::string_view prefix, const View::Visit& visit) final {
    walk(prefix, prefix, visit);
  }
  void for_each_from(std::string_view start, const View::Visit& visit) final {
    walk({}, start, visit);
  }
  void for_each_created_before(std::optional<EventId> before,
                               const View::VisitCreated& visit) final {
    if (may_show_names()) inner_->for_each_created_before(before, visit);
  }
  std::optional<std::string> random_key(uint64_t random) final {
    return may_show_names() ? inner_->random_key(random) : std::nullopt;
  }

  void for_each_due(UnixMillis now, const View::VisitDue& visit) final {
    inner_->for_each_due(now, visit);
  }
  UnixMillis first_deadline() final { return inner_->first_deadline(); }
  void for_each_history(EventId after, const View::VisitHistory& visit) final {
    inner_->for_each_history(after, visit);
  }
  void for_each_history_back(EventId before, const View::VisitHistory& visit) final {
    inner_->for_each_history_back(before, visit);
  }
  std::optional<std::string_view> element(std::string_view key) final {
    if (!losses_.is_in_hole(key)) return inner_->element(key);
    met_hole_ = true;
    return std::nullopt;
  }
  void for_each_element(std::string_view start, const View::VisitElement& visit) final {
    for_each_element_of({}, start, visit);
  }
  void for_each_element_back(std::string_view end, const View::VisitElement& visit) final {
    for_each_element_back_of({}, end, visit);
  }
  void for_each_element_of(std::string_view prefix, std::string_view start,
                           const View::VisitElement& visit) final {
    const std::optional<std::string> hole = losses_.next_hole(prefix, start);
    if (!hole) return inner_->for_each_element(start, visit);
    bool wanted = true;
    inner_->for_each_element(start, [&](std::string_view key, std::string_view value) {
      return key.compare(*hole) < 0 && (wanted = visit(key, value));
    });
    met_hole_ |= wanted;
  }
  void for_each_element_back_of(std::string_view prefix, std::string_view end,
                                const View::VisitElement& visit) final {
    const std::optional<std::string> hole_end = losses_.previous_hole_end(prefix, end);
    if (!hole_end) return inner_->for_each_element_back(end, visit);
    bool wanted = true;
    inner_->for_each_element_back(end, [&](std::string_view key, std::string_view value) {
      return key.compare(*hole_end) >= 0 && (wanted = visit(key, value));
    });
    met_hole_ |= wanted;
  }
  const AppliedState& applied_state() final { return inner_->applied_state(); }

 protected:
  Interface& inner() const { return *inner_; }
  // Whether the caller may see a lost key as it is stored. `header` is null if it is not.
  virtual bool tolerates(const KeyHeader* /*header*/) const { return false; }
  virtual bool is_lost(std::string_view key) const {
    return losses_.all_outdated || losses_.keys.contains(key);
  }
  virtual bool is_all_lost() const { return losses_.all_outdated; }

 private:
  bool meets_loss(const KeyHeader* header) {
    if (tolerates(header)) return false;
    return met_loss_ = true;
  }
  bool may_show_names() { return losses_.has_all_names() || !meets_loss(nullptr); }
  bool may_show(std::string_view key, const KeyHeader* header) {
    const bool lost = is_lost(key) || (header == nullptr && any_contains(losses_.unnamed, key));
    return !lost || !meets_loss(header);
  }

  // The first key from `start` on that has the prefix and may be lost.
  std::optional<std::string> first_loss(std::string_view prefix, std::string_view start) const {
    if (is_all_lost()) return std::string(start);
    std::optional<std::string> first;
    const auto named = losses_.keys.lower_bound(start);
    if (named != losses_.keys.end()) first = named->first;
    for (const KeyRange& range : losses_.unnamed) {
      if (range.contains(start)) return std::string(start);
      const bool is_ahead = start.compare(range.first) < 0;
      if (is_ahead && (!first || first->compare(range.first) > 0)) first = range.first;
    }
    return first && first->starts_with(prefix) ? first : std::nullopt;
  }

  // A walk that ends before the first loss is right.
  void walk(std::string_view prefix_view, std::string_view start_view, const View::Visit& visit) {
    const std::string prefix(prefix_view);
    const std::string start(start_view);
    const std::optional<std::string> loss =
        tolerates(nullptr) ? std::nullopt : first_loss(prefix, start);
    bool wanted = true;
    inner_->for_each_from(start, [&](std::string_view key, const Record& record) {
      if (!key.starts_with(prefix) || (loss && key >= *loss)) return false;
      return wanted = visit(key, record);
    });
    met_loss_ |= wanted && loss;
  }

  const Losses& losses_;
  Interface* inner_ = nullptr;
  bool met_loss_ = false;
  bool met_hole_ = false;
};

}  // namespace kvorum::storage
