#include "tests/sim/cluster/sim_store.h"

#include "base/check.h"

namespace kvorum::sim {

namespace {

constexpr std::string_view kSpoiledKey = "spoiled";
// Behind those of all collections.
constexpr std::string_view kSpoiledElement = "\xffspoiled";

class Hasher {
 public:
  void number(uint64_t value) {
    hash_ = (hash_ ^ value) * 0x9e3779b97f4a7c15;
    hash_ ^= hash_ >> 32;
  }
  void event(EventId id) {
    number(id.revision);
    number(id.change);
  }
  void text(std::string_view bytes) {
    number(bytes.size());
    for (; bytes.size() >= 8; bytes.remove_prefix(8)) number(word(bytes));
    number(word(bytes));
  }
  uint64_t value() const { return hash_; }

 private:
  static uint64_t word(std::string_view bytes) {
    uint64_t value = 0;
    bytes.copy(reinterpret_cast<char*>(&value), sizeof(value));
    return value;
  }

  uint64_t hash_ = 1;
};

}  // namespace

storage::AppliedState state_of(const Image& image) {
  return command::testing::MemoryStore(*image).applied_state();
}

Image healed(const Image& image) {
  auto copy = std::make_shared<command::testing::MemoryStore>(*image);
  auto writer = copy->new_writer();
  storage::Transaction& transaction = writer->begin();
  transaction.erase(kSpoiledKey);
  if (transaction.element(kSpoiledElement)) transaction.erase_element(kSpoiledElement);
  CHECK(transaction.commit());
  return copy;
}

SimStore::SimStore(Context context) : context_(std::move(context)) {
  if (context_.working) {
    working_ = std::make_unique<WorkingState>(*context_.working, *context_.durable);
  } else {
    take(*context_.durable);
  }
}

std::unique_ptr<storage::Reader> SimStore::new_reader() {
  return working_ ? working_->set().new_reader() : memory_.new_reader();
}

std::unique_ptr<storage::Reader> SimStore::new_long_reader() {
  return working_ ? working_->set().new_long_reader() : memory_.new_reader();
}

std::unique_ptr<storage::Writer> SimStore::new_writer() {
  return working_ ? working_->set().new_writer() : memory_.new_writer();
}

storage::AppliedState SimStore::applied_state() {
  return working_ ? working_->set().applied_state() : memory_.applied_state();
}

void SimStore::maintain(bool forced) {
  if (!writing_back() && (forced || working_->set().wants_write_back())) working_->write_back();
  working_->set().tidy();
}

void SimStore::take(const command::testing::MemoryStore& content) {
  if (working_) return working_->replace(content);
  memory_ = content;
  memory_.set_fails(context_.step_fails);
  if (context_.mutation == Mutation::kKeepItemsDone) memory_.set_keeps_items_done();
  if (context_.mutation == Mutation::kKeepElements) memory_.set_keeps_elements();
}

// The content of a checkpoint is determined at its start, unless the whole state is replaced
// meanwhile. Where the real store would wait for a running write-back, this one refuses.
Result<storage::AppliedState> SimStore::checkpoint() {
  for (;;) {
    if (!context_.has_room()) return fail("the disk has no room for a checkpoint");
    if (writing_back()) return fail("a write-back is running");
    if (working_) working_->write_back();
    auto image =
        std::make_shared<command::testing::MemoryStore>(working_ ? working_->written() : memory_);
    image->set_fails({});
    const uint64_t replacements = replacements_;
    context_.take_time();
    if (replacements != replacements_) continue;
    const storage::AppliedState contained = image->applied_state();
    context_.durable = std::move(image);
    return contained;
  }
}

Result<storage::AppliedState> SimStore::replace(const std::string& folder) {
  auto snapshot = context_.snapshots.find(folder);
  if (snapshot == context_.snapshots.end()) return fail("there is no {}", folder);
  context_.take_time();
  if (!context_.has_room()) return fail("the disk has no room for it");
  if (writing_back()) return fail("a write-back is running");
  if (context_.mutation != Mutation::kReplaceNotDurable) context_.durable = snapshot->second;
  take(*snapshot->second);
  ++replacements_;
  context_.take_time();
  return applied_state();
}

void SimStore::spoil(bool element) {
  auto writer = new_writer();
  storage::Transaction& transaction = writer->begin();
  if (element) {
    transaction.put_element(kSpoiledElement, "x");
  } else {
    transaction.put(kSpoiledKey, {}, "x");
  }
  CHECK(transaction.commit());
}

bool SimStore::spoiled() {
  auto reader = new_long_reader();
  storage::View& view = reader->begin();
  const bool found = view.get(kSpoiledKey).has_value() || view.element(kSpoiledElement).has_value();
  reader->end();
  return found;
}

uint64_t SimStore::elements_hash(storage::View& view) const {
  if (!working_) return memory_.elements_hash();
  uint64_t sum = 0;
  view.for_each_element({}, [&sum](std::string_view key, std::string_view value) {
    sum += command::testing::MemoryStore::hash_of_element(key, value);
    return true;
  });
  return sum;
}

uint64_t SimStore::hash() {
  Hasher hasher;
  auto reader = new_long_reader();
  storage::View& view = reader->begin();
  view.for_each("", [&](std::string_view key, const storage::Record& record) {
    hasher.text(key);
    hasher.text(record.value);
    hasher.event(record.header.modified);
    hasher.number(record.header.created.revision);
    hasher.number(record.header.deadline);
    return true;
  });
  hasher.number(elements_hash(view));
  view.for_each_history({}, [&](EventId first, std::string_view row) {
    hasher.event(first);
    hasher.text(row);
    return true;
  });
  const storage::AppliedState& state = view.applied_state();
  hasher.number(state.applied.term.value());
  hasher.number(state.stamp);
  hasher.number(state.revision);
  const storage::HistoryState& history = state.history;
  hasher.number(history.max_bytes);
  hasher.number(history.max_age_ms);
  hasher.number(history.bytes);
  hasher.number(history.oldest_stamp);
  for (EventId id : {history.floor, history.last, history.oldest}) hasher.event(id);
  for (const storage::Proposer& proposer : state.proposers) {
    hasher.number(proposer.node.value());
    hasher.number(proposer.incarnation);
    hasher.number(proposer.sequence);
    hasher.number(proposer.index.value());
  }
  reader->end();
  return hasher.value();
}

}  // namespace kvorum::sim
