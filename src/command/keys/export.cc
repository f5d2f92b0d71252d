#include "command/keys/export.h"

#include <bit>

#include "rdb/types.h"
#include "script/catalog.h"
#include "server/rdb/rdb_stream.h"
#include "state/collection/hash.h"
#include "state/collection/list.h"
#include "state/collection/sorted_set.h"
#include "state/database.h"

namespace kvorum::server {
namespace {

class RdbFileWriter {
 public:
  RdbFileWriter(command::Keyspace& keys, Spool& spool)
      : keys_(keys), spool_(spool), out_(spool.buffer()) {
    out_.append("REDIS0010");
  }

  void add_functions() {
    script::Catalog catalog(keys_);
    for (const std::string& name : catalog.library_names()) {
      const auto library = catalog.library(name);
      if (!library) continue;
      out_.push_back(kLibrary);
      if (!add_string(library->source)) return;
    }
  }

  void add_database(uint32_t database) {
    if (keys_.keys().counts(database).keys == 0) return;
    out_.push_back(kSelect);
    add_length(database);
    keys_.keys().for_each(database, {}, [&](std::string_view name, const storage::Record& record) {
      if (!keys_.due(record.header)) add_key({name, record.header, std::string(record.value)});
      return spool_.spill();
    });
  }

  RdbVersion finish() {
    out_.push_back(kEnd);
    if (version_ == RdbVersion::kRedis74) spool_.overwrite(0, "REDIS0012");
    return version_;
  }

 private:
  using Type = rdb::Type;
  static constexpr char kLibrary = '\xf5';
  static constexpr char kDeadline = '\xfc';
  static constexpr char kSelect = '\xfe';
  static constexpr char kEnd = '\xff';

  struct Key {
    std::string_view name;
    storage::KeyHeader header;
    std::string stored;  // a copy, because reading elements invalidates the record
  };

  void add_length(uint64_t length) { rdb::write_length(length, out_); }
  bool add_string(std::string_view bytes) {
    rdb::write_string(bytes, out_);
    return spool_.spill();
  }

  void begin_key(const Key& key, Type type) {
    if (key.header.deadline != 0) {
      out_.push_back(kDeadline);
      ByteWriter(out_).u64_le(key.header.deadline);
    }
    out_.push_back(static_cast<char>(type));
    add_string(key.name);
  }

  void add_key(const Key& key) {
    switch (key.header.type) {
      case storage::ValueType::kString:
        begin_key(key, Type::kString);
        return rdb::write_string(key.stored, out_);
      case storage::ValueType::kList:
        return add_list(key);
      case storage::ValueType::kSet:
        return add_set(key);
      case storage::ValueType::kZset:
        return add_sorted_set(key);
      case storage::ValueType::kHash:
        return add_hash(key);
      case storage::ValueType::kStream:
        begin_key(key, Type::kStream2);
        return write_rdb_stream(keys_, key.stored, spool_);
    }
  }

  void add_list(const Key& key) {
    command::List list(keys_, key.stored);
    begin_key(key, Type::kList);
    add_length(list.count());
    list.for_each(0, [&](uint64_t, std::string_view element) { return add_string(element); });
  }

  void add_set(const Key& key) {
    command::Elements set(keys_, key.stored);
    begin_key(key, Type::kSet);
    add_length(set.count());
    set.for_each([&](std::string_view member, std::string_view) { return add_string(member); });
  }

  void add_sorted_set(const Key& key) {
    command::SortedSet set(keys_, key.stored);
    begin_key(key, Type::kSortedSet);
    add_length(set.count());
    set.for_each({}, [&](std::string_view member, double score) {
      rdb::write_string(member, out_);
      ByteWriter(out_).u64_le(std::bit_cast<uint64_t>(score));
      return spool_.spill();
    });
  }

  // Of the fields that are not due.
  struct LiveFields {
    uint64_t count = 0;
    UnixMillis earliest = 0;  // 0: none has a deadline
  };
  LiveFields live_fields(const Key& key, command::Hash& hash) {
    const UnixMillis due = command::Elements(keys_, key.stored).due();
    if (due == 0 || due > keys_.now()) return {hash.count(), due};
    LiveFields live;
    hash.for_each([&](std::string_view, const command::HashField& field) {
      ++live.count;
      const bool earlier = live.earliest == 0 || field.deadline < live.earliest;
      if (field.deadline != 0 && earlier) live.earliest = field.deadline;
      return true;
    });
    return live;
  }

  void add_hash(const Key& key) {
    command::Hash hash(keys_, key.stored);
    const LiveFields live = live_fields(key, hash);
    if (live.count == 0) return;
    const bool expiring = live.earliest != 0;
    begin_key(key, expiring ? Type::kExpiringHash : Type::kHash);
    if (expiring) {
      version_ = RdbVersion::kRedis74;
      ByteWriter(out_).u64_le(live.earliest);
    }
    add_length(live.count);
    hash.for_each([&](std::string_view name, const command::HashField& field) {
      if (expiring) add_length(field.deadline == 0 ? 0 : field.deadline - live.earliest + 1);
      return add_string(name) && add_string(field.value);
    });
  }

  command::Keyspace& keys_;
  Spool& spool_;
  std::string& out_;
  RdbVersion version_ = RdbVersion::kRedis70;
};

}  // namespace

RdbVersion write_rdb_file(command::Keyspace& keys, bool functions_only, Spool& spool) {
  RdbFileWriter writer(keys, spool);
  writer.add_functions();
  for (uint32_t database = 0; database < command::kDatabases && !functions_only; ++database) {
    writer.add_database(database);
  }
  return writer.finish();
}

}  // namespace kvorum::server
