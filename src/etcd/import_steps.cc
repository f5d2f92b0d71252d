#include "etcd/import_steps.h"

#include <initializer_list>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "etcd/validation.h"

namespace kvorum::etcd {

namespace {

// Leaves room for all later revisions.
constexpr int64_t kImportedNumberMax = int64_t{1} << 62;
constexpr size_t kImportTextBytesMax = 64 << 10;

void append_signed(std::string& out, std::initializer_list<int64_t> numbers) {
  for (const int64_t number : numbers) ByteWriter(out).varint(static_cast<uint64_t>(number));
}

int64_t read_signed(ByteReader& reader) {
  return static_cast<int64_t>(reader.varint());
}

ImportedKey read_imported_key(ByteReader& reader) {
  return {reader.string(),     read_signed(reader), read_signed(reader),
          read_signed(reader), read_signed(reader), reader.string()};
}

ImportedLease read_imported_lease(ByteReader& reader) {
  return {read_signed(reader), read_signed(reader), read_signed(reader)};
}

bool is_possible(const ImportedKey& key) {
  if (key.key.empty() || key.version < 0 || key.version > kImportedNumberMax) return false;
  return key.version == 0 || (key.create_revision > 0 && key.create_revision <= key.mod_revision &&
                              key.mod_revision <= kImportedNumberMax);
}

bool is_possible(const ImportedLease& lease) {
  GrantRequest grant;
  grant.ttl_s = lease.ttl_s;
  return lease.id != 0 && lease.left_s >= 0 && lease.left_s <= lease.ttl_s && !fault_of(grant);
}

template <class Item>
bool are_possible(std::string_view items, Item (*read)(ByteReader&)) {
  ByteReader reader(items);
  while (!reader.rest().empty()) {
    if (!is_possible(read(reader))) return false;
  }
  return reader.ok();
}

template <class Item>
std::vector<Item> read_imported(std::string_view items, Item (*read)(ByteReader&)) {
  std::vector<Item> all;
  for (ByteReader reader(items); !reader.rest().empty();) all.push_back(read(reader));
  return all;
}

bool has_possible_items(const ImportStep& step) {
  using Kind = ImportStep::Kind;
  if (step.kind == Kind::kLeases) return are_possible(step.items, read_imported_lease);
  if (step.kind != Kind::kKeys && step.kind != Kind::kCompare) return step.items.empty();
  return are_possible(step.items, read_imported_key);
}

}  // namespace

void ImportedKey::append_to(std::string& out) const {
  ByteWriter(out).string(key);
  append_signed(out, {create_revision, mod_revision, version, lease});
  ByteWriter(out).string(value);
}

void ImportedLease::append_to(std::string& out) const {
  append_signed(out, {id, ttl_s, left_s});
}

std::string ImportStep::encode() const {
  std::string out;
  ByteWriter writer(out);
  writer.varint(static_cast<uint64_t>(kind));
  writer.varint(owner);
  writer.varint(sequence);
  append_signed(out, {revision});
  writer.string(text);
  writer.raw(items);
  return out;
}

std::optional<ImportStep> ImportStep::decode(std::string_view bytes) {
  ByteReader reader(bytes);
  const uint64_t kind = reader.varint();
  if (kind > static_cast<uint64_t>(Kind::kFinish)) return std::nullopt;
  const ImportStep step{static_cast<Kind>(kind), reader.varint(), reader.varint(),
                        read_signed(reader),     reader.string(), reader.rest()};
  const bool is_valid = reader.ok() && step.owner != 0 && step.revision >= 0 &&
                        step.revision <= kImportedNumberMax &&
                        step.text.size() <= kImportTextBytesMax && has_possible_items(step);
  return is_valid ? std::optional(step) : std::nullopt;
}

std::vector<ImportedKey> ImportStep::keys() const {
  return read_imported(items, read_imported_key);
}

std::vector<ImportedLease> ImportStep::leases() const {
  return read_imported(items, read_imported_lease);
}

std::string ImportReply::encode() const {
  std::string out;
  ByteWriter writer(out);
  writer.u8(is_clearing ? 1 : 0);
  writer.varint(keys);
  append_signed(out, {revision});
  writer.varint(generation);
  writer.string(position);
  for (const uint64_t index : differences) writer.varint(index);
  return out;
}

std::optional<ImportReply> ImportReply::decode(std::string_view bytes) {
  ByteReader reader(bytes);
  ImportReply reply{reader.u8() != 0, reader.varint(), read_signed(reader), reader.varint(),
                    std::string(reader.string())};
  while (!reader.rest().empty()) reply.differences.push_back(reader.varint());
  if (!reader.ok()) return std::nullopt;
  return reply;
}

std::string value_digest(std::string_view value) {
  std::string digest;
  ByteWriter(digest).varint(value.size());
  ByteWriter(digest).u32_le(crc32c(value));
  return digest;
}

}  // namespace kvorum::etcd
