#include "etcd/messages.h"

#include "grpc/protobuf.h"

namespace kvorum::etcd {

namespace {

using grpc::MessageWriter;

constexpr uint32_t kClusterId = schema::kResponseHeader.tag("cluster_id");
constexpr uint32_t kMemberId = schema::kResponseHeader.tag("member_id");
constexpr uint32_t kHeaderRevision = schema::kResponseHeader.tag("revision");
constexpr uint32_t kHeaderTerm = schema::kResponseHeader.tag("raft_term");
constexpr uint32_t kKvKey = schema::kKeyValue.tag("key");
constexpr uint32_t kKvCreate = schema::kKeyValue.tag("create_revision");
constexpr uint32_t kKvMod = schema::kKeyValue.tag("mod_revision");
constexpr uint32_t kKvVersion = schema::kKeyValue.tag("version");
constexpr uint32_t kKvValue = schema::kKeyValue.tag("value");
constexpr uint32_t kKvLease = schema::kKeyValue.tag("lease");

size_t content_size(const KeyValue& kv) {
  return MessageWriter::bytes_size(kKvKey, kv.key.size()) +
         MessageWriter::number_size(kKvCreate, kv.create_revision) +
         MessageWriter::number_size(kKvMod, kv.mod_revision) +
         MessageWriter::number_size(kKvVersion, kv.version) +
         MessageWriter::bytes_size(kKvValue, kv.value_bytes) +
         MessageWriter::number_size(kKvLease, kv.lease);
}

}  // namespace

void Header::append_to(std::string& out) const {
  const auto cluster = static_cast<int64_t>(cluster_id);
  const auto member = static_cast<int64_t>(member_id);
  const auto term = static_cast<int64_t>(raft_term);
  const size_t size = MessageWriter::number_size(kClusterId, cluster) +
                      MessageWriter::number_size(kMemberId, member) +
                      MessageWriter::number_size(kHeaderRevision, revision) +
                      MessageWriter::number_size(kHeaderTerm, term);
  MessageWriter(out)
      .begin_nested(field::kHeader, size)
      .number(kClusterId, cluster)
      .number(kMemberId, member)
      .number(kHeaderRevision, revision)
      .number(kHeaderTerm, term);
}

size_t KeyValue::field_size(uint32_t tag) const {
  return MessageWriter::nested_size(tag, content_size(*this));
}

void KeyValue::append_to(std::string& out, uint32_t tag, std::string_view value) const {
  MessageWriter(out)
      .begin_nested(tag, content_size(*this))
      .bytes(kKvKey, key)
      .number(kKvCreate, create_revision)
      .number(kKvMod, mod_revision)
      .number(kKvVersion, version)
      .bytes(kKvValue, value)
      .number(kKvLease, lease);
}

}  // namespace kvorum::etcd
