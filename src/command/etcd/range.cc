// Range: filters, then sorts, then limits. The count is that of the range alone.

#include <algorithm>
#include <string>
#include <tuple>
#include <vector>

#include "command/etcd/handlers.h"

namespace kvorum::command::mvcc {

namespace {

using etcd::RangeRequest;

bool passes_filters(const RangeRequest& request, const Record& record) {
  const auto is_within = [](int64_t revision, int64_t min, int64_t max) {
    return (min == 0 || revision >= min) && (max == 0 || revision <= max);
  };
  return is_within(record.revision(), request.min_mod, request.max_mod) &&
         is_within(record.create_revision, request.min_create, request.max_create);
}

// One range at one revision.
class RangeRead {
 public:
  RangeRead(Reader& reader, const RangeRequest& request, Responder& out)
      : reader_(reader),
        request_(request),
        out_(out),
        revision_(request.revision > 0 ? request.revision : reader.revision()),
        limit_(request.limit > 0 ? static_cast<uint64_t>(request.limit) : kNoLimit),
        descends_(request.order == RangeRequest::Order::kDescend) {}

  void respond() {
    if (!request_.count_only) {
      request_.target == RangeRequest::Target::kKey ? list_by_key() : list_sorted();
    }
    const bool is_more = matches_ > limit_;
    const bool has_seen_all =
        !request_.count_only && (!is_more || request_.target != RangeRequest::Target::kKey);
    const uint64_t count = has_seen_all ? seen_ : reader_.count(request_.range, revision_);
    out_.fields()
        .flag(etcd::field::range::kMore, is_more)
        .number(etcd::field::range::kCount, static_cast<int64_t>(count));
  }

 private:
  struct Candidate {
    int64_t number = 0;
    std::string value;
    std::string key;
    Record record;

    size_t bytes() const { return sizeof(Candidate) + value.size() + key.size(); }
  };

  void add(std::string_view key, const Record& record) {
    out_.add(etcd::field::range::kKvs,
             request_.keys_only ? etcd::Form::kKeyOnly : etcd::Form::kKeyValue, key, record);
  }

  void list_by_key() {
    const auto direction =
        descends_ ? Reader::Direction::kDescending : Reader::Direction::kAscending;
    reader_.for_each(request_.range, revision_, direction,
                     [this](std::string_view key, const Record& record) {
                       ++seen_;
                       if (!passes_filters(request_, record)) return true;
                       if (++matches_ > limit_) return false;
                       add(key, record);
                       return out_.is_wanted();
                     });
  }

  Candidate candidate_of(std::string_view key, const Record& record) {
    using Target = RangeRequest::Target;
    constexpr uint64_t kValueBytesPerRow = 1024;
    Candidate candidate{0, {}, std::string(key), record};
    if (request_.target == Target::kVersion) candidate.number = record.version;
    if (request_.target == Target::kCreate) candidate.number = record.create_revision;
    if (request_.target == Target::kMod) candidate.number = record.revision();
    if (request_.target == Target::kValue &&
        reader_.visit_rows(1 + record.value_bytes / kValueBytesPerRow)) {
      candidate.value = reader_.value(record).value_or("");
    }
    return candidate;
  }

  // A heap holds the best candidates so far. Equal ones are in the order of their keys.
  void list_sorted() {
    const auto precedes = [this](const Candidate& a, const Candidate& b) {
      const auto order = std::tie(a.number, a.value) <=> std::tie(b.number, b.value);
      if (std::is_eq(order)) return a.key < b.key;
      return descends_ ? std::is_gt(order) : std::is_lt(order);
    };
    std::vector<Candidate> best;
    size_t bytes = 0;
    reader_.for_each(request_.range, revision_, Reader::Direction::kAscending,
                     [&](std::string_view key, const Record& record) {
                       ++seen_;
                       if (!passes_filters(request_, record)) return true;
                       bytes += best.emplace_back(candidate_of(key, record)).bytes();
                       std::push_heap(best.begin(), best.end(), precedes);
                       if (++matches_ > limit_) {
                         std::pop_heap(best.begin(), best.end(), precedes);
                         bytes -= best.back().bytes();
                         best.pop_back();
                       }
                       return out_.has_room(bytes);
                     });
    std::sort_heap(best.begin(), best.end(), precedes);
    for (const Candidate& candidate : best) add(candidate.key, candidate.record);
  }

  Reader& reader_;
  const RangeRequest& request_;
  Responder& out_;
  const int64_t revision_;
  const uint64_t limit_;
  const bool descends_;
  uint64_t seen_ = 0;
  uint64_t matches_ = 0;  // those that pass the filters
};

}  // namespace

void respond_to_range(Reader& reader, const RangeRequest& request, Responder& out) {
  if (out.is_wanted()) RangeRead(reader, request, out).respond();
}

}  // namespace kvorum::command::mvcc
