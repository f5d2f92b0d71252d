#include "storage/store/wt_cache.h"

#include <string>

namespace kvorum::storage {

WtCache::WtCache(WT_CONNECTION* connection) : connection_(connection) {
  if (connection_->open_session(connection_, nullptr, "ignore_cache_size=true", &session_) != 0 ||
      session_->open_cursor(session_, "statistics:", nullptr, nullptr, &statistics_) != 0) {
    return;
  }
  resize(look().value_or(Look()).size);
  thread_.start("engine-cache", [this] {
    adjust();
    return false;
  });
}

WtCache::~WtCache() {
  thread_.stop();
  if (session_ != nullptr) session_->close(session_, nullptr);
}

// None if the engine has failed, which its users report.
std::optional<WtCache::Look> WtCache::look() {
  bool failed = statistics_->reset(statistics_) != 0;
  const auto read = [&](int which) {
    const char* text = nullptr;
    int64_t value = 0;
    statistics_->set_key(statistics_, which);
    failed = failed || statistics_->search(statistics_) != 0 ||
             statistics_->get_value(statistics_, &text, &text, &value) != 0;
    return static_cast<uint64_t>(value);
  };
  const Look now{read(WT_STAT_CONN_CACHE_BYTES_MAX), read(WT_STAT_CONN_CACHE_BYTES_INUSE),
                 read(WT_STAT_CONN_CACHE_EVICTION_CLEAN) + read(WT_STAT_CONN_CACHE_EVICTION_DIRTY)};
  return failed ? std::nullopt : std::optional(now);
}

void WtCache::adjust() {
  constexpr int kLooksWhileEnlarged = 4;
  const std::optional<Look> now = look();
  if (!now) return;
  uint64_t size = wanted_bytes_.load();
  if (before_.is_full() && now->is_full() && before_.evictions == now->evictions) {
    size += now->used + now->used / 4;
    enlarged_for_ = kLooksWhileEnlarged;
  } else if (enlarged_for_ > 0) {
    size = now->size;
    --enlarged_for_;
  }
  before_ = *now;
  if (size == now->size) return;
  const std::string options = "cache_size=" + std::to_string(size);
  // After a failure, the next look tries again.
  static_cast<void>(connection_->reconfigure(connection_, options.c_str()));
}

}  // namespace kvorum::storage
