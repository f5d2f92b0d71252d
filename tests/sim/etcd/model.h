// The model of etcd's keys: what a request changes and what it responds, as a function of the keys
// before it. Of the product, it only uses the protobuf layer and the numbers of the fields.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::sim {

inline constexpr std::string_view kEtcdWatchMethod = "/etcdserverpb.Watch/Watch";

struct EtcdEntry {
  std::string value;
  int64_t lease = 0;
  int64_t create_revision = 0;
  int64_t mod_revision = 0;
  int64_t version = 0;

  // As a KeyValue.
  std::string encode(std::string_view key) const;
};
using EtcdKeys = std::map<std::string, EtcdEntry>;

struct EtcdChange {
  std::string key;
  std::optional<std::string> value = {};  // none: a deletion
  int64_t lease = 0;

  void apply_to(EtcdKeys& keys, int64_t revision) const;
  bool operator==(const EtcdChange&) const = default;
};
using EtcdChanges = std::vector<EtcdChange>;

struct EtcdRange {
  std::string key;
  std::string end = {};  // empty: only `key`

  bool contains(const std::string& other) const {
    return end.empty() ? other == key : other >= key && other < end;
  }
};

struct EtcdOp {
  // The numbers of their fields in a transaction.
  enum class Kind : uint8_t { kRange = 1, kPut, kDelete };

  Kind kind = Kind::kRange;
  EtcdRange range;
  std::string value = {};
  int64_t lease = 0;
  bool prev_kv = false;
  // Of kRange.
  int64_t revision = 0;
  int64_t limit = 0;
  bool descends = false;
  bool serializable = false;
  bool count_only = false;

  std::string encode() const;
};

// One operation, or a transaction that compares the mod_revision of its first key. If the compare
// fails, the transaction reads that key.
struct EtcdRequest {
  struct Outcome {
    EtcdChanges changes;
    std::string fields;  // of the response, behind its header
  };

  std::vector<EtcdOp> ops;
  std::optional<int64_t> expected_mod = {};

  std::string_view method() const;
  std::string encode() const;
  // `keys` are those at `revision`.
  Outcome run(EtcdKeys keys, int64_t revision) const;
};

// A response, which must outlive it.
class EtcdMessage {
 public:
  explicit EtcdMessage(std::string_view bytes);

  int64_t revision() const { return revision_; }
  // All but the header.
  std::string_view fields() const { return fields_; }
  int64_t number(uint32_t tag) const;
  std::vector<std::string> repeated(uint32_t tag) const;

 private:
  int64_t revision_ = 0;
  std::string_view fields_;
};

// Escapes the bytes of a message for a trace.
std::string shown_message(std::string_view bytes);

}  // namespace kvorum::sim
