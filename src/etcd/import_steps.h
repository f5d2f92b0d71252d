// What `kvorum import` and the command RAFT IMPORT STEP tell each other. A step that is repeated
// has no further effect. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::etcd {

//   key = key:string create_revision mod_revision version lease value:string
struct ImportedKey {
  std::string_view key;
  int64_t create_revision = 0;
  int64_t mod_revision = 0;
  int64_t version = 0;  // 0: a deletion
  int64_t lease = 0;
  std::string_view value = {};  // in a comparison, its value_digest()

  void append_to(std::string& out) const;
};

//   lease = id ttl_s left_s
struct ImportedLease {
  int64_t id = 0;
  int64_t ttl_s = 0;
  int64_t left_s = 0;

  void append_to(std::string& out) const;
};

//   step = kind owner sequence revision text:string (key* | lease*)      numbers are varints
struct ImportStep {
  enum class Kind : uint8_t {
    // The `sequence` of these two is one above the generation in a reply, so that a late one does
    // nothing. With 0, they only ask for that reply.
    kBegin,    // begins an import of the source `text`, or takes over an unfinished one
    kReplace,  // begins one, and discards all keys and any other import
    kCompare,  // changes nothing
    // The following count in `sequence`, from 1 for each owner.
    kClear,   // discards what was imported
    kKeys,    // also stores `text` as the position in the source
    kLeases,  // adds or replaces leases
    kFinish,  // opens the database at the source's `revision`
  };

  Kind kind = Kind::kCompare;
  uint64_t owner = 0;  // identifies the importer's process; not 0
  uint64_t sequence = 0;
  int64_t revision = 0;
  std::string_view text = {};
  std::string_view items = {};  // the encoded keys or leases

  std::string encode() const;
  // Nothing if the step or one of its items is malformed or impossible. The views point into
  // `bytes`.
  static std::optional<ImportStep> decode(std::string_view bytes);
  // Of a decoded step.
  std::vector<ImportedKey> keys() const;
  std::vector<ImportedLease> leases() const;
};

//   reply = is_clearing keys revision generation position:string difference*
struct ImportReply {
  bool is_clearing = false;  // until that ends, only kCompare without keys is accepted
  uint64_t keys = 0;
  int64_t revision = 0;
  uint64_t generation = 0;
  std::string position = {};
  std::vector<uint64_t> differences = {};  // indexes of the compared keys

  std::string encode() const;
  static std::optional<ImportReply> decode(std::string_view bytes);
};

std::string value_digest(std::string_view value);

}  // namespace kvorum::etcd
