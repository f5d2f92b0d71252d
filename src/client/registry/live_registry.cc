#include "client/registry/live_registry.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace kvorum::client {

LiveRegistry::LiveRegistry(net::EventLoop& loop, LocalAccess access, RegistryLayout layout)
    : loop_(loop), access_(std::move(access)), registry_(std::move(layout)) {}

void LiveRegistry::add(Consumer& consumer) {
  consumers_.push_back(&consumer);
  if (mirror_ && consumer.sources().empty()) return;
  mirror_.emplace(loop_, access_, all_sources(), static_cast<Copy&>(*this),
                  [this](const Error& why) { warn(why); });
}

std::vector<Mirror::Source> LiveRegistry::all_sources() const {
  std::vector<Mirror::Source> sources;
  for (const std::string& prefix : registry_.prefixes()) {
    sources.push_back({prefix, kNodeBytesMax, sources.empty()});
  }
  for (const Consumer* each : consumers_) {
    std::ranges::move(each->sources(), std::back_inserter(sources));
  }
  return sources;
}

void LiveRegistry::warn(const Error& why) {
  const auto leaves = [&](const Consumer* each) { return each->leaves_after(why); };
  if (std::ranges::any_of(consumers_, leaves)) return;
  for (Consumer* each : consumers_) each->cannot_load(why);
}

void LiveRegistry::remove(Consumer& consumer) {
  std::erase(consumers_, &consumer);
  if (!consumers_.empty()) {
    if (!consumer.sources().empty()) mirror_->narrow(all_sources());
    return;
  }
  mirror_.reset();
  registry_.clear();
}

void LiveRegistry::clear() {
  for (Consumer* consumer : consumers_) consumer->clear();
  registry_.clear();
}

void LiveRegistry::apply(const Change& change) {
  const bool is_for_all = change.kind == Change::Kind::kSet || change.kind == Change::Kind::kRemove;
  for (Consumer* consumer : consumers_) {
    if (is_for_all || consumer->wants_all_changes()) consumer->apply(change);
  }
  if (!consumers_.front()->feeds_registry()) registry_.apply(change);
  for (Consumer* consumer : consumers_) {
    if (is_for_all || consumer->wants_all_changes()) consumer->applied(change);
  }
}

void LiveRegistry::commit(bool loaded) {
  for (Consumer* consumer : consumers_) consumer->commit(loaded);
}

size_t LiveRegistry::changes_per_turn() const {
  size_t least = SIZE_MAX;
  for (const Consumer* each : consumers_) least = std::min(least, each->changes_per_turn());
  return least;
}

bool LiveRegistry::wants_all_changes() const {
  return std::ranges::any_of(consumers_, &Consumer::wants_all_changes);
}

void LiveRegistry::abandoned(const Error* why) {
  for (Consumer* consumer : consumers_) consumer->abandoned(why);
}

}  // namespace kvorum::client
