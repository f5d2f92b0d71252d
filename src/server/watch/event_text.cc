#include "server/watch/event_text.h"

#include "base/check.h"
#include "resp/quoting.h"
#include "server/watch/watch_channel.h"
#include "state/database.h"

namespace kvorum::server {

void EventText::set(const command::HistoryEvent& event) {
  if (id_ != event.id || has_value_ != event.value.has_value()) replace(event);
}

void EventText::release_long() {
  constexpr size_t kPayloadCapacityMax = 1 << 20;
  if (payload_.capacity() > kPayloadCapacityMax) std::string().swap(payload_);
}

void EventText::replace(const command::HistoryEvent& event) {
  release_long();
  id_ = event.id;
  has_value_ = event.value.has_value();
  channel_.assign(kWatchPrefix).append(command::shown_key(event.key));
  payload_.assign(event.kind->name).append(" ").append(event.id.to_string());
  if (event.value) payload_.append(" ").append(*event.value);
}

NotifyFlags::Bit notify_bit(command::NotifyClass notify) {
  switch (notify) {
    case command::NotifyClass::kGeneric:
      return NotifyFlags::kGeneric;
    case command::NotifyClass::kString:
      return NotifyFlags::kString;
    case command::NotifyClass::kList:
      return NotifyFlags::kList;
    case command::NotifyClass::kSet:
      return NotifyFlags::kSet;
    case command::NotifyClass::kHash:
      return NotifyFlags::kHash;
    case command::NotifyClass::kZset:
      return NotifyFlags::kZset;
    case command::NotifyClass::kExpired:
      return NotifyFlags::kExpired;
    case command::NotifyClass::kEvicted:
      return NotifyFlags::kEvicted;
    case command::NotifyClass::kStream:
      return NotifyFlags::kStream;
    case command::NotifyClass::kKeyMiss:
      return NotifyFlags::kKeyMiss;
    case command::NotifyClass::kNewKey:
      return NotifyFlags::kNewKey;
    case command::NotifyClass::kOverwritten:
      return NotifyFlags::kOverwritten;
    case command::NotifyClass::kTypeChanged:
      return NotifyFlags::kTypeChanged;
    case command::NotifyClass::kNone:
      break;
  }
  CHECK(false, "an event of no class has no letter");
  return NotifyFlags::kGeneric;
}

std::string monitor_line(uint64_t wall_us, uint32_t database, std::string_view address,
                         command::Args args) {
  std::string line =
      fmt::format("+{}.{:06} [{} {}]", wall_us / 1'000'000, wall_us % 1'000'000, database, address);
  for (std::string_view arg : args) {
    line.push_back(' ');
    resp::append_quoted(line, arg);
  }
  line.append("\r\n");
  return line;
}

}  // namespace kvorum::server
