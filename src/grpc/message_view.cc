#include "grpc/message_view.h"

#include "base/check.h"
#include "grpc/protobuf.h"

namespace kvorum::grpc {

namespace {

// This limits the result of repeated(). The largest legitimate message has one field for each key
// of a deleted range.
constexpr size_t kViewedFieldsMax = size_t{1} << 24;

void for_each_match(std::string_view message, uint32_t tag, Field::Wire wire,
                    FunctionRef<void(const Field&)> visit) {
  const bool is_well_formed = for_each_field(message, [&](const Field& field) {
    if (field.tag == tag && field.wire == wire) visit(field);
    return true;
  });
  CHECK(is_well_formed);
}

}  // namespace

Result<MessageView> MessageView::parse(std::string_view message) {
  size_t fields = 0;
  if (for_each_field(message, [&](const Field&) { return ++fields <= kViewedFieldsMax; })) {
    return MessageView(message);
  }
  if (fields > kViewedFieldsMax) return fail("a message has too many fields");
  return fail("a protobuf message is malformed");
}

int64_t MessageView::number(uint32_t tag) const {
  int64_t last = 0;
  for_each_match(message_, tag, Field::Wire::kNumber, [&](const Field& one) { last = one.number; });
  return last;
}

std::string_view MessageView::bytes(uint32_t tag) const {
  std::string_view last;
  for_each_match(message_, tag, Field::Wire::kBytes, [&](const Field& one) { last = one.bytes; });
  return last;
}

std::vector<std::string_view> MessageView::repeated(uint32_t tag) const {
  std::vector<std::string_view> all;
  for_each_match(message_, tag, Field::Wire::kBytes,
                 [&](const Field& one) { all.push_back(one.bytes); });
  return all;
}

}  // namespace kvorum::grpc
