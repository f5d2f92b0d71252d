#include "state/collection/stream_producers.h"

#include <map>

#include "base/bytes.h"
#include "base/check.h"
#include "state/collection/due_work.h"

namespace kvorum::command {
namespace {

constexpr char kProducersHead = 'i';
constexpr char kProducerRows = 'j';
constexpr char kMessageCounts = 'c';
constexpr char kMessageEntries = 'm';
constexpr char kMessagesByProducer = 'o';
constexpr char kMessagesByTime = 't';

}  // namespace

StreamProducers::StreamProducers(Keyspace& keys, Stream& stream)
    : keys_(keys), body_(stream.body()) {
  const std::optional<std::string_view> head = body_.find(kProducersHead, "");
  if (!head) return;
  used_ = true;
  ByteReader reader(*head);
  for (uint64_t* field : {&limits_.seconds, &limits_.messages_max, &counts_.producers,
                          &counts_.messages, &counts_.added, &counts_.duplicates}) {
    *field = reader.varint();
  }
  era_ = static_cast<uint32_t>(reader.varint());
  CHECK(reader.done(), "producers of a stream that cannot be read");
}

void StreamProducers::save() {
  std::string head;
  ByteWriter writer(head);
  for (const uint64_t field : {limits_.seconds, limits_.messages_max, counts_.producers,
                               counts_.messages, counts_.added, counts_.duplicates}) {
    writer.varint(field);
  }
  writer.varint(era_);
  body_.put(kProducersHead, "", head);
}

void StreamProducers::set_limits(const Limits& limits) {
  if (limits != limits_ && counts_.messages > 0) {
    abandon_rows(keys_, body_.row(kProducerRows, NumberBytes::u32_be(era_)),
                 body_.row(kProducerRows, NumberBytes::u32_be(era_ + 1)));
    ++era_;
    counts_.producers = 0;
    counts_.messages = 0;
  }
  limits_ = limits;
  save();
}

std::optional<StreamProducers::Counts> StreamProducers::counts() {
  constexpr uint64_t kStepsPerMessage = 200;
  Counts counts = counts_;
  std::map<std::string, uint64_t> expired;
  bool affordable = true;
  for_each_expired([&](const std::string& producer) {
    --counts.messages;
    if (++expired[producer] == messages_of(producer)) --counts.producers;
    affordable = keys_.spend(kStepsPerMessage);
    return affordable;
  });
  return affordable ? std::optional(counts) : std::nullopt;
}

std::optional<StreamId> StreamProducers::repeat(const ProducedMessage& produced) {
  const auto found =
      body_.find(kProducerRows, row(kMessageEntries, produced.producer, produced.message));
  if (!found) return std::nullopt;
  ByteReader reader(*found);
  if (is_expired(reader.varint())) return std::nullopt;
  const StreamId id = stream_id_in(reader.rest());
  ++counts_.duplicates;
  save();
  return id;
}

void StreamProducers::remember(const ProducedMessage& produced, StreamId id) {
  constexpr int kForgottenAtOnceMax = 8;
  int forgotten = 0;
  for_each_expired([&](const std::string& producer) {
    forget_oldest_of(producer);
    return ++forgotten < kForgottenAtOnceMax;
  });
  const auto& [producer, message] = produced;
  const Joined entry_row = row(kMessageEntries, producer, message);
  uint64_t messages = messages_of(producer);
  // If this message still has a row, it has expired, and so have the older ones.
  while (messages > 0 &&
         (messages >= limits_.messages_max || body_.find(kProducerRows, entry_row))) {
    forget_oldest_of(producer);
    --messages;
  }
  const NumberBytes number = NumberBytes::u64_be(counts_.added++);
  const NumberBytes time = NumberBytes::varint(keys_.now());
  body_.put(kProducerRows, row(kMessageCounts, producer), NumberBytes::varint(messages + 1));
  body_.put(kProducerRows, entry_row, Joined(time, row_of(id)));
  body_.put(kProducerRows, row(kMessagesByProducer, producer, number), message);
  body_.put(kProducerRows, row(kMessagesByTime, number), Joined(time, producer));
  ++counts_.messages;
  if (messages == 0) ++counts_.producers;
  save();
}

Joined StreamProducers::row(char part, std::string_view first, std::string_view second) const {
  return Joined(NumberBytes::u32_be(era_), NumberBytes::u8(part), first, second);
}

bool StreamProducers::is_expired(UnixMillis time) const {
  return time + limits_.seconds * 1000 < keys_.now();
}

void StreamProducers::for_each_expired(const FunctionRef<bool(const std::string&)>& visit) {
  const Joined prefix = row(kMessagesByTime);
  body_.for_each(kProducerRows, prefix, [&](std::string_view key, std::string_view value) {
    ByteReader reader(value);
    return key.starts_with(prefix) && is_expired(reader.varint()) &&
           visit(std::string(reader.rest()));
  });
}

uint64_t StreamProducers::messages_of(std::string_view producer) {
  const auto count = body_.find(kProducerRows, row(kMessageCounts, producer));
  return count ? ByteReader(*count).varint() : 0;
}

void StreamProducers::forget_oldest_of(std::string_view producer) {
  const Joined prefix = row(kMessagesByProducer, producer);
  std::string number;
  std::string message;
  body_.for_each(kProducerRows, prefix, [&](std::string_view key, std::string_view value) {
    if (key.starts_with(prefix)) number = key.substr(prefix.view().size());
    message = value;
    return false;
  });
  if (number.empty()) return;  // the transaction has failed, and will be repeated
  body_.erase(kProducerRows, row(kMessageEntries, producer, message));
  body_.erase(kProducerRows, row(kMessagesByProducer, producer, number));
  body_.erase(kProducerRows, row(kMessagesByTime, number));
  --counts_.messages;
  const uint64_t messages = messages_of(producer);
  if (messages > 1) {
    body_.put(kProducerRows, row(kMessageCounts, producer), NumberBytes::varint(messages - 1));
  } else {
    body_.erase(kProducerRows, row(kMessageCounts, producer));
    --counts_.producers;
  }
}

}  // namespace kvorum::command
