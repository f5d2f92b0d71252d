#include "command/types/sorter.h"

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <utility>

#include "state/collection/elements.h"
#include "state/collection/list.h"
#include "state/collection/sorted_set.h"
#include "state/memory/unpaid_reads.h"

namespace kvorum::command {
namespace {

// Of a longer alphabetic weight, only the beginning is held. If that does not decide a comparison,
// the weight is looked up again.
constexpr uint64_t kHeldWeightBytesMax = 1024;

void assign_before_zero(const StringValue& value, std::string& text) {
  text.clear();
  value.for_each_piece(0, value.size(), [&text](uint64_t, std::string_view piece) {
    const size_t zero = piece.find('\0');
    text.append(piece.substr(0, zero));
    return zero == std::string_view::npos;
  });
}

// Accepts everything that Redis does: spaces in front, and any text after a zero byte.
std::optional<double> read_sort_score(const std::string& text) {
  char* end = nullptr;
  errno = 0;
  const double score = std::strtod(text.c_str(), &end);
  if (*end != '\0' || errno == ERANGE || std::isnan(score)) return std::nullopt;
  return score;
}

}  // namespace

// What LIMIT selects from so many elements.
PassSorter::Section Sorter::section_of(uint64_t elements) const {
  const auto within = [](int64_t number, uint64_t most) {
    return std::min(static_cast<uint64_t>(std::max<int64_t>(number, 0)), most);
  };
  const uint64_t offset = within(options_.offset, elements);
  const uint64_t left = elements - offset;
  return {offset, options_.limit < 0 ? left : within(options_.limit, left)};
}

bool Sorter::load(std::string_view key, MayRead may_read) {
  may_read_ = std::move(may_read);
  if (const std::optional<storage::Record> record = keys_.find_stored(key)) {
    type_ = record->header.type;
    if (type_ != ValueType::kList && type_ != ValueType::kSet && type_ != ValueType::kZset) {
      reply_.error(errors::kWrongType);
      return false;
    }
    stored_ = record->value;
  }
  if (!options_.by || options_.by->is_variable()) {
    const Order alphabetic = options_.by ? Order::kWeights : Order::kElements;
    order_ = options_.alphabetic ? alphabetic : Order::kNumbers;
  } else if (type_ == ValueType::kSet && options_.store_at) {
    // As in Redis, the order of a stored result does not depend on how the set is stored.
    order_ = Order::kElements;
  }
  section_ = section_of(type_ == ValueType::kList ? List::summary_of(stored_).count
                                                  : Elements(keys_, stored_).count());
  bool allowed = true;
  walk([&](std::string_view element) { return allowed = may_read_(element.size()); });
  return allowed;
}

// Of a list or sorted set that is not sorted, it only visits the section.
void Sorter::walk(const Visit& visit) {
  if (type_ == ValueType::kList) return walk_list(visit);
  if (type_ == ValueType::kSet) {
    return Elements(keys_, stored_, Elements::Kind::kSet)
        .for_each_in_order(
            [&](std::string_view element, std::string_view) { return visit(element); });
  }
  SortedRange range;
  if (order_ == Order::kStored) {
    range = {.reverse = options_.descending, .offset = section_.offset, .limit = section_.count};
  }
  SortedSet(keys_, stored_).for_each(range, [&](std::string_view element, double) {
    return visit(element);
  });
}

// Always forwards, although a descending section is counted from the end.
void Sorter::walk_list(const Visit& visit) {
  List list(keys_, stored_);
  PassSorter::Section section{0, list.count()};
  if (order_ == Order::kStored) {
    section = section_;
    if (options_.descending) section.offset = list.count() - section.offset - section.count;
  }
  if (section.count == 0) return;
  list.for_each(section.offset, [&](uint64_t, std::string_view element) {
    return visit(element) && --section.count > 0;
  });
}

// A lost view may have fewer elements than were announced. Then the reply is dropped anyway.
bool Sorter::visit_unsorted(const Visit& visit) {
  if (section_.count == 0) return true;
  const bool backwards = type_ == ValueType::kList && options_.descending;
  uint64_t skipped = backwards || type_ == ValueType::kSet ? section_.offset : 0;
  uint64_t left = section_.count;
  bool wanted = true;
  UnpaidReads unpaid(keys_);
  const auto step = [&](std::string_view element) {
    if (skipped > 0) return skipped-- > 0;
    wanted = unpaid.except([&] { return visit(buffer_.assign(element)); });
    return wanted && --left > 0;
  };
  if (backwards) {
    List(keys_, stored_).for_each_back([&](uint64_t, std::string_view element) {
      return step(element);
    });
  } else {
    walk(step);
  }
  return wanted;
}

// Finds what the element is compared by. False: it takes too long.
bool Sorter::weigh(std::string_view element, PassSorter::Item& item) {
  if (order_ == Order::kElements) return true;
  if (options_.by) {
    const StringValue weight = weighed_ ? options_.by->find_again(keys_, element, buffer_)
                                        : options_.by->find(keys_, element, buffer_);
    if (!weighed_ && !may_read_(weight.size())) return false;
    if (!weight.exists()) return true;
    if (order_ == Order::kWeights) {
      weight_.resize(std::min(weight.size(), kHeldWeightBytesMax));
      weight.read(0, weight_);
      item.note = weight_;
      item.rank = 1;  // after all elements without a weight
      return true;
    }
    assign_before_zero(weight, weight_);
  } else {
    weight_ = element;
  }
  const std::optional<double> score = read_sort_score(weight_);
  item.rank = score.value_or(0);
  are_numbers_ = are_numbers_ && score;
  return true;
}

bool Sorter::offer_all(const PassSorter::Offer& offer) {
  UnpaidReads unpaid(keys_);
  bool allowed = true;
  walk([&](std::string_view element) {
    PassSorter::Item item{.text = element};
    allowed = unpaid.except([&] { return weigh(element, item); });
    if (options_.descending) item.rank = -item.rank;
    if (allowed && are_numbers_) offer(item);
    return allowed;
  });
  weighed_ = true;
  if (allowed && !are_numbers_) {
    reply_.error("ERR One or more scores can't be converted into double");
  }
  return allowed && are_numbers_;
}

int Sorter::compare(const PassSorter::Item& a, const PassSorter::Item& b) {
  if (order_ != Order::kWeights) return a.text.compare(b.text);
  const int order = a.note.compare(b.note);
  if (order != 0 || a.note.size() < kHeldWeightBytesMax || a.text == b.text) return order;
  std::string first;
  options_.by->find_again(keys_, a.text, buffer_).append_to(first);
  const StringValue second = options_.by->find_again(keys_, b.text, buffer_);
  int difference = 0;
  second.for_each_piece(0, second.size(), [&](uint64_t offset, std::string_view piece) {
    difference = std::string_view(first).substr(offset, piece.size()).compare(piece);
    return difference == 0;
  });
  return difference != 0 ? difference : int{first.size() > second.size()};
}

bool Sorter::for_each(const FunctionRef<bool()>& begin, const Visit& visit) {
  if (order_ == Order::kStored) return begin() && visit_unsorted(visit);
  PassSorter sorter(bytes_max_, [this](const PassSorter::Item& a, const PassSorter::Item& b) {
    return options_.descending ? compare(b, a) : compare(a, b);
  });
  const auto source = [&](bool first_pass, const PassSorter::Offer& offer) {
    return offer_all(offer) && (!first_pass || begin());
  };
  return sorter.for_each(source, section_,
                         [&visit](const PassSorter::Item& item) { return visit(item.text); });
}

}  // namespace kvorum::command
