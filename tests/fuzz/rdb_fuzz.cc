// Runs the decoder of DUMP payloads and RESTORE on any bytes. The input is a payload without its
// checksum, which no input would have by chance. A value that is accepted must be encoded to a
// payload that decodes to the same value, and it must be the same after it was stored.
#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/check.h"
#include "rdb/codec.h"
#include "rdb/crc64.h"
#include "tests/command/command_fixture.h"

namespace {

using namespace kvorum::command;
namespace fixture = kvorum::command::testing;
namespace rdb = kvorum::rdb;

// The format in which we write streams does not contain this time.
void forget_active_times(rdb::Value& value) {
  auto* const stream = std::get_if<rdb::Stream>(&value);
  if (stream == nullptr) return;
  for (rdb::Group& group : stream->groups) {
    for (rdb::Consumer& consumer : group.consumers) consumer.active_ms = consumer.seen_ms;
  }
}

// The store has its own order of names, and no times before 1970 or counts beyond 63 bits.
void normalize(rdb::Stream& stream) {
  constexpr auto kMost = static_cast<uint64_t>(std::numeric_limits<int64_t>::max());
  stream.entries_added = std::min(stream.entries_added, kMost);
  std::ranges::sort(stream.groups, {}, &rdb::Group::name);
  for (rdb::Group& group : stream.groups) {
    if (group.entries_read) group.entries_read = std::min(*group.entries_read, kMost);
    std::ranges::sort(group.consumers, {}, &rdb::Consumer::name);
    for (rdb::Consumer& consumer : group.consumers) {
      consumer.seen_ms = std::max<int64_t>(consumer.seen_ms, 0);
      consumer.active_ms = consumer.seen_ms;
      for (rdb::Pending& entry : consumer.pending) {
        entry.delivered_ms = std::max<int64_t>(entry.delivered_ms, 0);
      }
    }
  }
}

rdb::Value normalized(rdb::Value value) {
  if (auto* set = std::get_if<rdb::Set>(&value)) std::ranges::sort(set->members);
  if (auto* hash = std::get_if<rdb::Hash>(&value)) {
    std::ranges::sort(hash->fields, {}, &rdb::Field::name);
  }
  if (auto* stream = std::get_if<rdb::Stream>(&value)) normalize(*stream);
  return value;
}

void store_and_dump(const std::string& payload, const rdb::Value& value) {
  fixture::TestStore store(fixture::StoreKind::kMemory);
  fixture::CommandRunner run(store.get());
  run.now = 0;  // so that no field is due
  const std::string reply = run.run({"RESTORE", "k", "0", payload});
  if (reply != "OK") {
    CHECK(reply.find("exceeds maximum") != std::string::npos, "RESTORE failed: {}", reply);
    CHECK(run("DBSIZE") == "0");
    return;
  }
  const std::optional<rdb::Value> dumped = rdb::decode(run.dump("k"));
  CHECK(dumped && normalized(*dumped) == normalized(value), "the store changed the value");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string payload(reinterpret_cast<const char*>(data), size);
  rdb::decode(payload);
  kvorum::ByteWriter(payload).u64_le(rdb::crc64(payload));
  std::optional<rdb::Value> value = rdb::decode(payload);
  if (!value) return 0;
  store_and_dump(payload, *value);
  forget_active_times(*value);
  const std::optional<rdb::Value> again = rdb::decode(rdb::encode(*value));
  CHECK(again == value);
  return 0;
}
