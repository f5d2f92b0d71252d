#include "cli/import/etcd/protobuf.h"

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

namespace kvorum::import::etcd {

namespace {

// The largest legitimate message has one field for each key of a deleted range.
constexpr size_t kFieldsMax = size_t{1} << 24;

template <class T>
T last_value(const std::vector<Field>& fields, uint32_t tag) {
  T last{};
  for (const Field& field : fields) {
    const T* value = std::get_if<T>(&field.value);
    if (field.tag == tag && value != nullptr) last = *value;
  }
  return last;
}

}  // namespace

std::string encode_message(std::initializer_list<Field> fields) {
  std::string out;
  protozero::pbf_writer writer(out);
  for (const Field& field : fields) {
    if (const auto* bytes = std::get_if<std::string_view>(&field.value)) {
      writer.add_bytes(field.tag, bytes->data(), bytes->size());
    } else {
      writer.add_int64(field.tag, std::get<int64_t>(field.value));
    }
  }
  return out;
}

Result<Message> Message::parse(std::string_view bytes) {
  Message message;
  try {
    protozero::pbf_reader reader(bytes.data(), bytes.size());
    while (reader.next()) {
      if (message.fields_.size() == kFieldsMax) return fail("a message has too many fields");
      const uint32_t tag = reader.tag();
      if (reader.wire_type() == protozero::pbf_wire_type::varint) {
        message.fields_.push_back({tag, reader.get_int64()});
      } else if (reader.wire_type() == protozero::pbf_wire_type::length_delimited) {
        const protozero::data_view view = reader.get_view();
        message.fields_.push_back({tag, std::string_view(view.data(), view.size())});
      } else {
        reader.skip();
      }
    }
  } catch (const protozero::exception& error) {
    return fail("a protobuf message is malformed: {}", error.what());
  }
  return message;
}

int64_t Message::number(uint32_t tag) const {
  return last_value<int64_t>(fields_, tag);
}

std::string_view Message::bytes(uint32_t tag) const {
  return last_value<std::string_view>(fields_, tag);
}

std::vector<std::string_view> Message::repeated(uint32_t tag) const {
  std::vector<std::string_view> values;
  for (const Field& field : fields_) {
    const auto* value = std::get_if<std::string_view>(&field.value);
    if (field.tag == tag && value != nullptr) values.push_back(*value);
  }
  return values;
}

}  // namespace kvorum::import::etcd
