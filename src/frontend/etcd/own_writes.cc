#include "frontend/etcd/own_writes.h"

#include <algorithm>

#include "grpc/protobuf.h"

namespace kvorum::etcd {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds kAnnouncePause{500};
constexpr milliseconds kCompactionPeriodMin{1000};
constexpr milliseconds kCompactionPeriodMax{300'000};

}  // namespace

void OwnWrites::tick() {
  if (query_) return;
  const Monotonic now = context_.loop.now();
  const std::optional<Announcement> own = context_.backend.announcement();
  const milliseconds age = context_.options.compaction_age;
  if (own && own->encode() != announced_ && now >= announces_at_) {
    announces_at_ = now + kAnnouncePause;
    announce(*own);
  } else if (age.count() > 0 && now >= compacts_at_) {
    compacts_at_ = now + std::clamp(age / 10, kCompactionPeriodMin, kCompactionPeriodMax);
    compact_old_revisions();
  }
}

void OwnWrites::announce(const Announcement& own) {
  query_ = link_->ask(kAnnounce, own.encode(), [this, sent = own.encode()](const Reply& reply) {
    query_.reset();
    if (reply) announced_ = sent;
  });
}

// If another member has been quicker, the compaction fails and does no harm.
void OwnWrites::compact_old_revisions() {
  const std::string age_ms = std::to_string(context_.options.compaction_age.count());
  query_ = link_->ask(kSummary, age_ms, [this](const Reply& reply) {
    query_.reset();
    const int64_t aged = reply ? Summary::decode(*reply).value().aged : 0;
    if (aged == 0) return;
    std::string request;
    grpc::MessageWriter(request).number(schema::kCompactRequest.tag("revision"), aged);
    query_ = link_->ask(kAutoCompact, std::move(request), [this](const Reply&) { query_.reset(); });
  });
}

}  // namespace kvorum::etcd
