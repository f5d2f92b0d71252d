#include "embedded/direct_reads.h"

#include <atomic>
#include <utility>

#include "base/splitmix64.h"
#include "base/standard_numbers.h"
#include "command/executable.h"
#include "command/qualified_command.h"
#include "server/command_limits.h"
#include "server/reads/local_reader.h"
#include "server/reads/read_rules.h"
#include "state/database.h"
#include "state/keyspace.h"

namespace kvorum::embedded {

namespace {

// A few milliseconds of work.
constexpr uint64_t kDirectStepsMax = 1'000'000;
constexpr size_t kDirectReplyBytesMax = 4 << 20;

std::optional<Outcome> string_of(const std::optional<storage::Record>& record) {
  if (!record) return Outcome();
  if (record->header.type != storage::ValueType::kString) return std::nullopt;
  return Outcome{KVORUM_OK, text_value(record->value)};
}

}  // namespace

// What one thread needs to read.
struct alignas(64) DirectReads::Slot {
  Slot(server::NodeServices& node, std::unique_ptr<storage::Reader> rows, uint64_t seed)
      : reader(std::move(rows), node.state), settings(node.settings), random(seed) {}

  std::atomic<bool> taken{false};
  server::LocalReader reader;
  SettingsView settings;
  uint64_t random;
};

DirectReads::DirectReads(server::NodeServices& node, Compartment& compartment)
    : node_(node), compartment_(compartment) {
  uint64_t seed = node.clock.wall_us();
  while (slots_.size() < node.settings.snapshot()->embedded.readers) {
    slots_.push_back(std::make_unique<Slot>(node, node.store.new_reader(), splitmix64(seed)));
  }
}

DirectReads::~DirectReads() = default;

// A thread returns to the slot that it had, whose memory is in its processor's cache.
DirectReads::Slot* DirectReads::take_slot() {
  thread_local size_t preferred = 0;
  for (size_t tries = 0; tries < slots_.size(); ++tries, ++preferred) {
    Slot& slot = *slots_[preferred % slots_.size()];
    if (!slot.taken.exchange(true, std::memory_order_acquire)) return &slot;
  }
  return nullptr;
}

// Calls `use(Slot&)` if this node may answer from its own data.
template <class Use>
std::optional<Outcome> DirectReads::with_slot(Consistency consistency, const Use& use) {
  const bool may_read =
      consistency == Consistency::kEventual ||
      (consistency == Consistency::kLease && server::lease_covers_view(node_.state, node_.clock));
  Slot* slot = may_read && !node_.state.joining() ? take_slot() : nullptr;
  if (slot == nullptr) return std::nullopt;
  const Compartment::Scope scope(&compartment_, Compartment::Owner::kHost);
  std::optional<Outcome> outcome;
  try {
    outcome = use(*slot);
  } catch (const std::bad_alloc&) {
    outcome = failure(KVORUM_UNAVAILABLE, "out of memory");
  }
  slot->reader.finish_turn();
  slot->taken.store(false, std::memory_order_release);
  return outcome;
}

// Calls `read(command::Keyspace&, const Config&)` on a new view.
template <class Read>
std::optional<Outcome> DirectReads::look(Slot& slot, const Read& read) {
  std::optional<Outcome> outcome;
  const bool whole = slot.reader.look([&](const command::DataView& view) {
    command::Keyspace keys(view, slot.reader.now(node_.clock.monotonic()), splitmix64(slot.random));
    keys.set_uses(&node_.state.key_uses, true);
    outcome = read(keys, slot.settings.get());
  });
  return whole ? std::move(outcome) : std::nullopt;
}

std::optional<Outcome> DirectReads::get(std::string_view key, LinkOptions options) {
  return with_slot(options.consistency, [&](Slot& slot) -> std::optional<Outcome> {
    if (key.size() > slot.settings.get().storage.max_key_bytes) return std::nullopt;
    return look(slot, [&](command::Keyspace& keys, const Config&) {
      return string_of(keys.find(command::qualify(options.database, key)));
    });
  });
}

std::optional<Outcome> DirectReads::run(const command::CommandSpec& spec, command::Args words,
                                        LinkOptions options) {
  const StandardNumbers numbers;
  command::QualifiedCommand qualified;
  const command::Args args = qualified.set(spec, words, options.database);
  const auto read = [&](command::Keyspace& keys, const Config& config) -> std::optional<Outcome> {
    std::string bytes;
    resp::ReplyWriter reply(bytes, resp::Protocol::kResp2, kDirectReplyBytesMax);
    keys.set_work_limits(server::work_limits_of(config, keys.feature_level()));
    keys.allow(kDirectStepsMax);
    const command::ArgumentLimits limits = server::argument_limits(config, keys.feature_level());
    if (command::admissible(spec, args, limits, reply))
      command::run_read(command::read_of(spec), keys, args, reply);
    if (keys.out_of_steps() || reply.incomplete()) return std::nullopt;
    resp::ReplyParser parser;
    parser.feed(bytes);
    Result<std::optional<resp::Value>> parsed = parser.next();
    if (!parsed || !*parsed) return std::nullopt;
    return outcome_of(std::move(**parsed));
  };
  return with_slot(options.consistency, [&](Slot& slot) { return look(slot, read); });
}

}  // namespace kvorum::embedded
