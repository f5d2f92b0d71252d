#include "command/etcd/import_command.h"

#include <string>

#include "base/result.h"
#include "command/parse.h"
#include "state/mvcc/compaction.h"
#include "state/mvcc/import.h"
#include "state/mvcc/leases.h"

namespace kvorum::command::mvcc {

namespace {

using etcd::ImportStep;

constexpr std::string_view kTakenOver =
    "another importer has taken over, or the import was abandoned";

// The row of kImport. It outlives its import, so that a repeated step is still recognized.
//   claim = generation:varint owner:varint sequence:varint source:string position:string
struct ImportClaim {
  uint64_t generation = 0;  // counts the changes of the owner
  uint64_t owner = 0;
  uint64_t sequence = 0;  // of the last step
  std::string source = {};
  std::string position = {};

  static ImportClaim read(Body& body) {
    ByteReader row(body.find(kImport, {}).value_or(""));
    return {row.varint(), row.varint(), row.varint(), std::string(row.string()),
            std::string(row.string())};
  }
  void store(Body& body) const {
    std::string row;
    ByteWriter writer(row);
    writer.varint(generation);
    writer.varint(owner);
    writer.varint(sequence);
    writer.string(source);
    writer.string(position);
    body.put(kImport, {}, row);
  }
};

// A step that fails has changed nothing.
class ImportStepRun {
 public:
  ImportStepRun(Keyspace& keys, const ImportStep& step)
      : importer_(keys), claim_(ImportClaim::read(importer_.body())), step_(step) {}

  Result<etcd::ImportReply> run() {
    if (Status done = dispatch(); !done) return tl::unexpected(done.error());
    const State& state = importer_.state();
    return etcd::ImportReply{state.is_clearing(), state.keys,      state.revision,
                             claim_.generation,   claim_.position, std::move(differences_)};
  }

 private:
  using Kind = ImportStep::Kind;

  ImportPhase phase() const { return importer_.state().import; }

  Status dispatch() {
    const bool is_owner = step_.owner == claim_.owner;
    if (step_.kind == Kind::kBegin || step_.kind == Kind::kReplace) {
      if (is_owner || step_.sequence == 0) return ok();
      return step_.sequence == claim_.generation + 1 ? begin() : fail("{}", kTakenOver);
    }
    if (!is_owner) return fail("{}", kTakenOver);
    const bool compares = step_.kind == Kind::kCompare;
    if (compares ? step_.items.empty() : step_.sequence <= claim_.sequence) return ok();
    if (phase() != ImportPhase::kFilling || (!compares && step_.sequence != claim_.sequence + 1)) {
      return fail("the step of the import is out of order");
    }
    return compares ? compare() : change();
  }

  Status begin() {
    const bool replaces = step_.kind == Kind::kReplace;
    const bool is_unfinished =
        phase() == ImportPhase::kClearing || phase() == ImportPhase::kFilling;
    if (is_unfinished && !replaces && claim_.source != step_.text) {
      return fail(
          "an import of {} is unfinished; repeat its command, or delete its keys with --replace",
          claim_.source);
    }
    if (!is_unfinished && !replaces && importer_.state().keys > 0) {
      return fail("the database of etcd's API is not empty; add --replace to delete its keys ({})",
                  importer_.state().keys);
    }
    if (!is_unfinished && !replaces && has_leases()) {
      return fail("the database of etcd's API has leases; add --replace to delete them");
    }
    if (replaces || !is_unfinished) clear();
    claim_ = {step_.sequence, step_.owner, 0, std::string(step_.text), claim_.position};
    claim_.store(importer_.body());
    return ok();
  }

  bool has_leases() {
    bool found = false;
    importer_.body().for_each(kLeases, {}, [&found](std::string_view, std::string_view) {
      found = true;
      return false;
    });
    return found;
  }

  void clear() {
    claim_.position.clear();
    importer_.clear();
  }

  Status change() {
    if (step_.kind == Kind::kClear) {
      clear();
    } else if (step_.kind == Kind::kKeys) {
      importer_.apply(step_.keys());
      claim_.position = step_.text;
    } else if (step_.kind == Kind::kLeases) {
      for (const etcd::ImportedLease& lease : step_.leases()) {
        import_lease(importer_.body().keys(), lease);
      }
    } else if (step_.revision < importer_.newest_revision()) {
      return fail("an imported key is newer than revision {}", step_.revision);
    } else {
      importer_.finish(step_.revision);
    }
    claim_.sequence = step_.sequence;
    claim_.store(importer_.body());
    return ok();
  }

  bool is_stored(const etcd::ImportedKey& key) {
    const std::optional<Record> record = importer_.find(key.key);
    if (!record || record->create_revision != key.create_revision ||
        record->revision() != key.mod_revision || record->version != key.version ||
        record->lease != key.lease) {
      return false;
    }
    const std::optional<std::string_view> value = importer_.value(*record);
    return value && etcd::value_digest(*value) == key.value;
  }

  Status compare() {
    const std::vector<etcd::ImportedKey> keys = step_.keys();
    for (size_t index = 0; index < keys.size(); ++index) {
      if (!is_stored(keys[index])) differences_.push_back(index);
    }
    return ok();
  }

  Importer importer_;
  ImportClaim claim_;
  const ImportStep& step_;
  std::vector<uint64_t> differences_;
};

void abandon_import(Keyspace& keys, resp::ReplyWriter& reply) {
  Importer importer(keys);
  if (!importer.state().is_importing()) return reply.error("ERR no import is unfinished");
  ImportClaim{ImportClaim::read(importer.body()).generation + 1}.store(importer.body());
  importer.abandon();
  reply.ok();
}

void jump_revision(Keyspace& keys, resp::ReplyWriter& reply) {
  State state = State::read(keys.view());
  state.jump(keys.now(), /*is_newest=*/true);
  Body(keys, kBody).put(kState, {}, state.encode());
  keys.put_element(removal_row(), {});
  reply.integer(state.revision);
}

}  // namespace

bool check_import(Args args, resp::ReplyWriter& reply) {
  if (args.size() == 3 && (is_word(args[2], "abandon") || is_word(args[2], "jump"))) return true;
  const bool is_step = args.size() == 4 && is_word(args[2], "step");
  if (is_step && ImportStep::decode(args[3])) return true;
  reply.error(is_step ? "ERR the step of the import is malformed" : errors::kSyntax);
  return false;
}

void run_import(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  if (!check_import(args, reply)) return;
  if (is_word(args[2], "abandon")) return abandon_import(keys, reply);
  if (is_word(args[2], "jump")) return jump_revision(keys, reply);
  const ImportStep step = ImportStep::decode(args[3]).value();
  const Result<etcd::ImportReply> result = ImportStepRun(keys, step).run();
  result ? reply.bulk(result->encode()) : reply.error("ERR " + result.error().message);
}

}  // namespace kvorum::command::mvcc
