// The order of compact collections. Redis promises none, but programs rely on what it does: a set
// of integers ascends, a sorted set goes by scores, and all others keep the order of addition.
//
// Redis' limits are far above kSmallBytesMax, and rewriting so much for each change would be slow.
// So the rows of a compact hash or set are numbered, and readers sort them. Readers also sort
// integers, which have the number 0 until their set gets its first *word*: any other member.

#include <algorithm>
#include <vector>

#include "base/bytes.h"
#include "rdb/types.h"
#include "resp/decimal.h"
#include "state/collection/elements.h"
#include "state/collection/packed.h"

namespace kvorum::command {
namespace {

// A varint that is longer than necessary, so it is not the deadline of a field.
constexpr std::string_view kNumberMark("\x80\x00", 2);

// Copies of elements, to be visited by their numbers, then their integers, then their members.
class SortedCopies {
 public:
  void add(uint64_t number, int64_t integer, std::string_view member, std::string_view value) {
    copies_.push_back({number, integer, texts_.add(member), texts_.add(value)});
  }
  void for_each(const Elements::Visit& visit) {
    std::ranges::sort(copies_, [this](const Copy& a, const Copy& b) {
      if (a.number != b.number) return a.number < b.number;
      if (a.integer != b.integer) return a.integer < b.integer;
      return texts_.at(a.member_at) < texts_.at(b.member_at);
    });
    for (const Copy& copy : copies_) {
      if (!visit(texts_.at(copy.member_at), texts_.at(copy.value_at))) return;
    }
  }

 private:
  struct Copy {
    uint64_t number;
    int64_t integer;
    size_t member_at;
    size_t value_at;
  };

  std::vector<Copy> copies_;
  PackedStrings texts_;
};

}  // namespace

// Leaves the element's value. Returns 0 if the row has no number.
uint64_t Elements::take_number(std::string_view& row_value) {
  if (!row_value.starts_with(kNumberMark)) return 0;
  ByteReader reader(row_value.substr(kNumberMark.size()));
  const uint64_t number = reader.varint();
  row_value = reader.rest();
  return number;
}

// Whether Redis would keep this element, which count() includes, in a listpack.
bool Elements::is_compact_with(std::string_view member, std::string_view value) const {
  if (member.size() > rdb::kListpackElementBytesMax) return false;
  if (kind_ != Kind::kHash) return count_ <= rdb::kListpackElementsMax;
  ByteReader field(value);
  field.varint();  // the deadline
  return count_ <= rdb::kListpackFieldsMax && field.rest().size() <= rdb::kListpackElementBytesMax;
}

bool Elements::note_first_word(std::string_view member) {
  if (kind_ != Kind::kSet || has_words_ || resp::parse_integer(member)) return false;
  has_words_ = keys_.feature_level().has_redis_layouts();
  return has_words_;
}

// A small set is about to get its first word, which must follow the integers in their order.
void Elements::sort_integers() {
  std::string sorted;
  const auto append = [&sorted](std::string_view member, std::string_view value) {
    append_packed(sorted, member);
    append_packed(sorted, value);
    return true;
  };
  if (!visit_sorted(append)) return;
  owned_ = std::move(sorted);
  content_ = owned_;
  is_owned_ = true;
}

// A small collection is about to become large.
void Elements::begin_numbers() {
  if (kind_ == Kind::kSortedSet || !keys_.feature_level().has_redis_layouts()) return;
  for_each([this](std::string_view member, std::string_view value) {
    note_first_word(member);  // an earlier level may have added it
    has_numbers_ = is_compact_with(member, value);
    return has_numbers_;
  });
  next_number_ = has_numbers_ ? 1 : 0;
}

// What the row of an element must hold. As in Redis, an order that was given up never returns.
std::string_view Elements::row_value(std::string_view member, std::string_view value, bool is_new) {
  if (next_number_ != 0 && !is_compact_with(member, value)) next_number_ = 0;
  if (next_number_ == 0 || (kind_ == Kind::kSet && !has_words_)) return value;
  numbered_ = kNumberMark;
  ByteWriter(numbered_).varint(is_new ? next_number_++ : found_number_);
  return numbered_.append(value);
}

void Elements::for_each_in_order(const Visit& visit) {
  if (!visit_reordered(visit)) for_each(visit);
}

bool Elements::may_reorder() const {
  const bool may_be_integers =
      kind_ == Kind::kSet && !has_words_ && count_ <= rdb::kIntsetMembersMax;
  const bool has_few_scores =
      kind_ == Kind::kSortedSet && body_ && count_ <= rdb::kListpackElementsMax;
  return (may_be_integers || has_few_scores || next_number_ != 0) &&
         keys_.feature_level().has_redis_layouts();
}

// False: nothing was visited, because the stored order will do.
bool Elements::visit_reordered(const Visit& visit) {
  return may_reorder() && visit_sorted(visit);
}

// False: nothing was visited, because an element has no place in the order.
bool Elements::visit_sorted(const Visit& visit) {
  SortedCopies copies;
  bool sortable = true;
  for_each_row([&](std::string_view member, std::string_view value) {
    const uint64_t number = kind_ == Kind::kSortedSet ? leading_word(value) : take_number(value);
    const std::optional<int64_t> integer =
        kind_ == Kind::kSet && number == 0 ? resp::parse_integer(member) : 0;
    sortable = integer && member.size() <= rdb::kListpackElementBytesMax;
    if (sortable) copies.add(number, *integer, member, value);
    return sortable;
  });
  if (sortable) copies.for_each(visit);
  return sortable;
}

}  // namespace kvorum::command
