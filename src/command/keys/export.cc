#include "command/keys/export.h"

#include <set>
#include <string>

#include "command/keys/dumped_stream.h"
#include "command/keys/own_rows.h"
#include "state/collection/hash.h"
#include "state/collection/list.h"
#include "state/collection/sorted_set.h"
#include "state/database.h"

namespace kvorum::command {
namespace {

class KeyExport {
 public:
  KeyExport(Keyspace& keys, std::string_view name, const storage::Record& record,
            rdb::FileWriter& file)
      : keys_(keys), name_(name), header_(record.header), stored_(record.value), file_(file) {}

  void write() {
    if (header_.type == storage::kChunkedString) return write_chunks();
    switch (header_.type) {
      case storage::ValueType::kString:
        return begin(rdb::Type::kString).element(stored_);
      case storage::ValueType::kList:
        return write_list();
      case storage::ValueType::kSet:
        return write_set();
      case storage::ValueType::kZset:
        return write_sorted_set();
      case storage::ValueType::kHash:
        return write_hash();
      case storage::ValueType::kStream:
        begin(rdb::Type::kStream2);
        return export_stream(keys_, stored_, file_);
    }
  }

 private:
  rdb::ValueWriter& begin(rdb::Type type) {
    file_.key(name_, header_.deadline, type);
    return file_.value();
  }

  bool write_element(std::string_view element) {
    file_.value().element(element);
    return file_.spill();
  }

  void write_chunks() {
    const StringValue value(keys_.view(), storage::Record{header_, stored_});
    begin(rdb::Type::kString).count(value.size());
    value.for_each_piece(0, value.size(), [this](uint64_t, std::string_view piece) {
      file_.value().piece(piece);
      return file_.spill();
    });
  }

  void write_list() {
    List list(keys_, stored_);
    begin(rdb::Type::kList).count(list.count());
    list.for_each(0, [&](uint64_t, std::string_view element) { return write_element(element); });
  }

  void write_set() {
    Elements set(keys_, stored_, Elements::Kind::kSet);
    begin(rdb::Type::kSet).count(set.count());
    set.for_each_in_order(
        [&](std::string_view member, std::string_view) { return write_element(member); });
  }

  void write_sorted_set() {
    SortedSet set(keys_, stored_);
    begin(rdb::Type::kSortedSet).count(set.count());
    set.for_each({}, [&](std::string_view member, double score) {
      file_.value().scored(member, score);
      return file_.spill();
    });
  }

  // Of the fields that are not due.
  struct LiveFields {
    uint64_t count = 0;
    UnixMillis earliest = 0;  // 0: none has a deadline
  };
  LiveFields live_fields(Hash& hash) {
    const UnixMillis due = Elements(keys_, stored_).due();
    if (due == 0 || due > keys_.now()) return {hash.count(), due};
    LiveFields live;
    hash.for_each([&](std::string_view, const HashField& field) {
      ++live.count;
      const bool earlier = live.earliest == 0 || field.deadline < live.earliest;
      if (field.deadline != 0 && earlier) live.earliest = field.deadline;
      return true;
    });
    return live;
  }

  void write_hash() {
    Hash hash(keys_, stored_);
    const LiveFields live = live_fields(hash);
    if (live.count == 0) return;
    begin(rdb::hash_type(live.earliest, file_.value().dialect()))
        .begin_fields(live.count, live.earliest);
    hash.for_each([&](std::string_view name, const HashField& field) {
      file_.value().field(name, field.value, field.deadline);
      return file_.spill();
    });
  }

  Keyspace& keys_;
  const std::string_view name_;
  const storage::KeyHeader header_;
  const std::string stored_;  // a copy, because reading elements invalidates the record
  rdb::FileWriter& file_;
};

}  // namespace

void export_key(Keyspace& keys, std::string_view name, const storage::Record& record,
                rdb::FileWriter& file) {
  KeyExport(keys, name, record, file).write();
}

void export_keys(Keyspace& keys, rdb::FileWriter& file) {
  std::set<std::string, std::less<>> own;
  for_each_own_key(keys, [&own](std::string_view name, const storage::Record&) {
    own.emplace(name);
    return true;
  });
  for (const uint32_t database : keys.keys().databases().in_use()) {
    if (keys.keys().counts(database).keys == 0) continue;
    file.database(database);
    keys.keys().for_each(database, {}, [&](std::string_view name, const storage::Record& record) {
      const bool is_own = database == 0 && own.contains(name);
      if (!keys.due(record.header) && !is_own) export_key(keys, name, record, file);
      return file.spill();
    });
  }
}

}  // namespace kvorum::command
