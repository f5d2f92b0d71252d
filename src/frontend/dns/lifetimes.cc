#include "frontend/dns/lifetimes.h"

namespace kvorum::dns {

namespace {

size_t bytes_of(const Lifetime& lifetime) {
  constexpr size_t kLifetimeOverheadBytes = 112;
  return kLifetimeOverheadBytes + lifetime.key->size() +
         (lifetime.field != nullptr ? lifetime.field->size() : 0);
}

}  // namespace

bool Lifetimes::apply(const Change& change) {
  using enum Change::Kind;
  const Item& item = change.item;
  const bool replaces_key = (change.kind == kSet || change.kind == kRemove) && !item.second;
  const bool had_fields = replaces_key && erase_fields(item.first);
  if (change.kind == kRemove || change.kind == kPersist) return erase(item) || had_fields;
  if (change.kind != kSet && change.kind != kExpire) return false;
  Lifetime* known = of(item);
  if (known == nullptr && change.kind == kSet) return had_fields;
  // The event of a write does not say whether that has kept the deadline.
  Lifetime& lifetime = known != nullptr ? *known : add(item);
  lifetime = {lifetime.key, lifetime.field, change.kind == kSet ? Monotonic() : change.deadline};
  return known == nullptr || had_fields;
}

const Lifetime* Lifetimes::find(std::string_view key) const {
  const auto found = keys_.find(key);
  return found == keys_.end() ? nullptr : &found->second;
}

const Lifetime* Lifetimes::find(std::string_view key, std::string_view field) const {
  const auto found = fields_.empty() ? fields_.end() : fields_.find(Field(key, field));
  return found == fields_.end() ? nullptr : &found->second;
}

Lifetime* Lifetimes::of(const Item& item) {
  return const_cast<Lifetime*>(item.second ? find(item.first, *item.second) : find(item.first));
}

Lifetime& Lifetimes::add(const Item& item) {
  Lifetime* added = nullptr;
  if (item.second) {
    auto& [names, lifetime] = *fields_.try_emplace({item.first, *item.second}).first;
    added = &(lifetime = {&names.first, &names.second});
  } else {
    auto& [key, lifetime] = *keys_.try_emplace(item.first).first;
    added = &(lifetime = {&key});
  }
  bytes_ += bytes_of(*added);
  return *added;
}

bool Lifetimes::erase(const Item& item) {
  const Lifetime* lifetime = of(item);
  if (lifetime == nullptr) return false;
  bytes_ -= bytes_of(*lifetime);
  item.second ? fields_.erase({item.first, *item.second}) : keys_.erase(item.first);
  return true;
}

bool Lifetimes::erase_fields(const std::string& key) {
  const size_t before = fields_.size();
  if (before == 0) return false;
  for (auto at = fields_.lower_bound({key, {}}); at != fields_.end() && at->first.first == key;) {
    bytes_ -= bytes_of(at->second);
    at = fields_.erase(at);
  }
  return fields_.size() < before;
}

void Lifetimes::visit(FunctionRef<void(const std::string&, size_t)> visit) const {
  for (const auto& [key, lifetime] : keys_) visit(key, bytes_of(lifetime));
  for (const auto& [names, lifetime] : fields_) visit(names.first, bytes_of(lifetime));
}

void Lifetimes::request_check(const Lifetime& lifetime) {
  checks_.emplace(*lifetime.key,
                  lifetime.field != nullptr ? std::optional(*lifetime.field) : std::nullopt);
}

void Lifetimes::checked(const Item& item, int64_t ttl_ms, Monotonic asked) {
  Lifetime* lifetime = of(item);
  if (lifetime == nullptr) return;
  const bool was_missing = std::exchange(lifetime->missing, ttl_ms < -1);
  // A transaction may just have replaced the item. A second check gives its events time to arrive.
  if (lifetime->missing && !was_missing) return;
  lifetime->checked_at = asked;
  if (lifetime->missing) return;
  lifetime->deadline = ttl_ms == -1 ? Lifetime::kForever : client::deadline_after(asked, ttl_ms);
}

}  // namespace kvorum::dns
