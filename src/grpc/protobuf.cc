#include "grpc/protobuf.h"

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

#include "base/bytes.h"

namespace kvorum::grpc {

namespace {

using protozero::pbf_wire_type;

constexpr uint64_t key_of(uint32_t tag, pbf_wire_type wire) {
  return uint64_t{tag} << 3 | static_cast<uint64_t>(wire);
}

size_t varint_size(uint64_t value) {
  return static_cast<size_t>(protozero::length_of_varint(value));
}

}  // namespace

bool for_each_field(std::string_view message, FunctionRef<bool(const Field&)> visit) {
  if (message.empty()) return true;
  try {
    for (protozero::pbf_reader reader(message.data(), message.size()); reader.next();) {
      Field field{reader.tag()};
      if (reader.wire_type() == pbf_wire_type::varint) {
        field.number = reader.get_int64();
      } else if (reader.wire_type() == pbf_wire_type::length_delimited) {
        const protozero::data_view view = reader.get_view();
        field.wire = Field::Wire::kBytes;
        field.bytes = {view.data(), view.size()};
      } else {
        field.wire = Field::Wire::kFixed;
        reader.skip();
      }
      if (!visit(field)) return false;
    }
  } catch (const protozero::exception&) {
    return false;
  }
  return true;
}

bool for_each_packed(std::string_view bytes, FunctionRef<void(int64_t)> visit) {
  ByteReader reader(bytes);
  while (!reader.rest().empty()) visit(static_cast<int64_t>(reader.varint()));
  return reader.ok();
}

MessageWriter& MessageWriter::number(uint32_t tag, int64_t value) {
  return value == 0 ? *this : element(tag, value);
}

MessageWriter& MessageWriter::element(uint32_t tag, int64_t value) {
  protozero::pbf_writer(out_).add_int64(tag, value);
  return *this;
}

MessageWriter& MessageWriter::bytes(uint32_t tag, std::string_view value) {
  return value.empty() ? *this : nested(tag, value);
}

MessageWriter& MessageWriter::nested(uint32_t tag, std::string_view content) {
  begin_nested(tag, content.size());
  out_.append(content);
  return *this;
}

MessageWriter& MessageWriter::begin_nested(uint32_t tag, size_t content_bytes) {
  protozero::add_varint_to_buffer(&out_, key_of(tag, pbf_wire_type::length_delimited));
  protozero::add_varint_to_buffer(&out_, content_bytes);
  return *this;
}

size_t MessageWriter::number_size(uint32_t tag, int64_t value) {
  if (value == 0) return 0;
  return varint_size(key_of(tag, pbf_wire_type::varint)) +
         varint_size(static_cast<uint64_t>(value));
}

size_t MessageWriter::nested_size(uint32_t tag, size_t content_bytes) {
  return varint_size(key_of(tag, pbf_wire_type::length_delimited)) + varint_size(content_bytes) +
         content_bytes;
}

}  // namespace kvorum::grpc
