#include "frontend/dns/catalog.h"

namespace kvorum::dns {

namespace {

constexpr size_t kSourceOverheadBytes = 320;

size_t bytes_of(const Source& source) {
  return kSourceOverheadBytes + source.own.key.size() + source.own.field->size() +
         source.value.size();
}

void reset_deadline(Lifetime& lifetime, Monotonic deadline) {
  lifetime.deadline = deadline;
  lifetime.checked_at = {};
  lifetime.missing = false;
}

}  // namespace

bool Catalog::apply(const Change& change) {
  tree_.set_revision(change.revision);
  if (change.kind == Change::Kind::kSet) return set(change.item, change.value);
  if (change.kind == Change::Kind::kRemove) remove(change.item);
  if (change.kind == Change::Kind::kExpire) set_deadline(change.item, change.deadline);
  if (change.kind == Change::Kind::kPersist) set_deadline(change.item, Lifetime::kForever);
  return true;
}

bool Catalog::set(const Item& item, const std::string& value) {
  auto& [name, key] = *keys_.try_emplace(item.first).first;
  key.lifetime.key = name;
  // A string may overwrite a collection.
  while (!item.second && !key.sources.empty() && !key.sources.rbegin()->first.empty()) {
    retract(key.sources.rbegin()->second);
    key.sources.erase(std::prev(key.sources.end()));
  }
  const auto [found, added] = key.sources.try_emplace(item.second.value_or(""));
  Source& source = found->second;
  source.own.key = name;
  source.own.field = &found->first;
  source.of_key = &key.lifetime;
  if (!item.second) reset_deadline(source.own, Lifetime::kForever);
  // The event does not say whether the write kept the deadline.
  Lifetime& lifetime = item.second ? source.own : key.lifetime;
  if (lifetime.expires) reset_deadline(lifetime, {});
  if (!added && source.value == value) return true;
  if (!added) retract(source);
  source.value = value;
  return publish(source);
}

void Catalog::remove(const Item& item) {
  const auto key = keys_.find(item.first);
  if (key == keys_.end()) return;
  for (const Source* source : sources_of(item)) retract(*source);
  if (item.second) {
    key->second.sources.erase(*item.second);
  } else {
    keys_.erase(key);
  }
}

void Catalog::set_deadline(const Item& item, Monotonic deadline) {
  Lifetime* lifetime = lifetime_of(item);
  if (lifetime == nullptr) return;
  reset_deadline(*lifetime, deadline);
  const bool expires = deadline != Lifetime::kForever;
  if (lifetime->expires == expires) return;
  // Secondaries need the records again, with their new TTL.
  const auto sources = settings_.secondaries.empty() ? std::vector<Source*>() : sources_of(item);
  for (const Source* source : sources) retract(*source);
  lifetime->expires = expires;
  for (const Source* source : sources) publish(*source);
}

Lifetime* Catalog::lifetime_of(const Item& item) {
  const auto key = keys_.find(item.first);
  if (key == keys_.end()) return nullptr;
  if (!item.second) return &key->second.lifetime;
  const auto source = key->second.sources.find(*item.second);
  return source == key->second.sources.end() ? nullptr : &source->second.own;
}

std::vector<Source*> Catalog::sources_of(const Item& item) {
  auto& all = keys_.at(item.first).sources;
  auto [next, end] =
      item.second ? all.equal_range(*item.second) : std::pair(all.begin(), all.end());
  std::vector<Source*> sources;
  for (; next != end; ++next) sources.push_back(&next->second);
  return sources;
}

bool Catalog::publish(const Source& source) {
  bytes_ += bytes_of(source);
  const auto parsed = parse_records(settings_, source.own.key, *source.own.field, source.value);
  for (const Record& record : parsed.records) {
    if (!overflows()) tree_.add(record, source);
  }
  return !parsed.malformed;
}

void Catalog::retract(const Source& source) {
  bytes_ -= bytes_of(source);
  const auto parsed = parse_records(settings_, source.own.key, *source.own.field, source.value);
  for (const Record& record : parsed.records) tree_.remove(record, source);
}

void Catalog::request_check(const Lifetime& lifetime) {
  checks_.emplace(lifetime.key,
                  lifetime.field != nullptr ? std::optional(*lifetime.field) : std::nullopt);
}

void Catalog::checked(const Item& item, int64_t ttl_ms, Monotonic asked) {
  Lifetime* lifetime = lifetime_of(item);
  if (lifetime == nullptr || !lifetime->expires) return;
  const bool was_missing = std::exchange(lifetime->missing, ttl_ms < -1);
  // A transaction may just have replaced the item. A second check gives its events time to arrive.
  if (lifetime->missing && !was_missing) return;
  lifetime->checked_at = asked;
  if (lifetime->missing) return;
  lifetime->deadline = ttl_ms == -1 ? Lifetime::kForever : deadline_after(asked, ttl_ms);
}

}  // namespace kvorum::dns
