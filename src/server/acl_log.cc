#include "server/acl_log.h"

#include <algorithm>

namespace kvorum::server {

void AclLog::add(Entry entry, size_t entries_max) {
  constexpr ptrdiff_t kCompared = 10;
  constexpr UnixMillis kMinute = 60'000;
  const auto end = entries_.begin() + std::min(kCompared, std::ssize(entries_));
  const auto similar = std::find_if(entries_.begin(), end, [&entry](const Entry& old) {
    return old.reason == entry.reason && old.context == entry.context &&
           old.object == entry.object && old.user == entry.user &&
           old.last_at + kMinute >= entry.last_at;
  });
  entry.first_at = similar != end ? similar->first_at : entry.last_at;
  entry.id = similar != end ? similar->id : next_id_++;
  if (similar != end) {
    entry.count += similar->count;
    entries_.erase(similar);
  }
  entries_.push_front(std::move(entry));
  while (entries_.size() > entries_max) entries_.pop_back();
}

void AclLog::write(size_t count, UnixMillis now, resp::ReplyWriter& reply) const {
  const auto field = [&reply](std::string_view name) -> resp::ReplyWriter& {
    reply.bulk(name);
    return reply;
  };
  count = std::min(count, entries_.size());
  reply.array(count);
  for (size_t i = 0; i < count; ++i) {
    const Entry& entry = entries_[i];
    reply.map(10);
    field("count").integer(entry.count);
    field("reason").bulk(entry.reason);
    field("context").bulk(entry.context);
    field("object").bulk(entry.object);
    field("username").bulk(entry.user);
    field("age-seconds").real(static_cast<double>(now - std::min(now, entry.last_at)) / 1000);
    field("client-info").bulk(entry.client);
    field("entry-id").integer(entry.id);
    field("timestamp-created").integer(static_cast<int64_t>(entry.first_at));
    field("timestamp-last-updated").integer(static_cast<int64_t>(entry.last_at));
  }
}

}  // namespace kvorum::server
