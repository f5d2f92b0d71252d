#include "frontend/dns/catalog.h"

#include <algorithm>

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

std::string Catalog::apply(const Change& change) {
  using enum Change::Kind;
  tree_.set_revision(change.revision);
  if (!groups_left_out_.empty() && groups_left_out_.contains(parser_.group_of(change.item.first))) {
    const bool replaces_all =
        change.kind == kSet && !change.item.second && groups_left_out_.contains(change.item.first);
    may_fit_again_ |= change.revision != 0 && (change.kind == kRemove || replaces_all);
    return {};
  }
  if (change.kind == kSet) return set(change);
  if (change.kind == kRemove) remove(change.item);
  if (change.kind == kExpire) set_deadline(change.item, change.deadline);
  if (change.kind == kPersist) set_deadline(change.item, Lifetime::kForever);
  std::string problem = parser_.parse(change).problem;
  if (change.withheld && !problem.empty()) leave_out(parser_.group_of(change.item.first));
  return problem;
}

std::optional<std::string> Catalog::leave_out_largest() {
  // This also limits how often all keys are visited.
  constexpr size_t kShareMin = 16;
  std::map<std::string_view, size_t> weights;
  for (const auto& [name, key] : keys_) {
    size_t& weight = weights[parser_.group_of(name)];
    for (const auto& [field, source] : key.sources) weight += source.weight;
  }
  const auto largest =
      std::ranges::max_element(weights, {}, [](const auto& row) { return row.second; });
  if (largest == weights.end() || largest->second < settings_.options.cache_bytes / kShareMin) {
    return std::nullopt;
  }
  std::string group(largest->first);
  leave_out(group);
  return group;
}

void Catalog::leave_out(std::string_view group) {
  groups_left_out_.emplace(group);
  const std::optional<Settings::Place> place = settings_.place_of(group);
  for (std::string& name : parser_.names_of(group)) {
    names_left_out_[std::move(name)] |= place->is_service;
  }
  for (auto at = keys_.lower_bound(group); at != keys_.end() && at->first.starts_with(group);) {
    const std::string key = (at++)->first;
    if (parser_.group_of(key) == group) remove({key, std::nullopt});
  }
}

bool Catalog::is_left_out(std::string_view name) const {
  for (bool below = false; !names_left_out_.empty() && !name.empty(); below = true) {
    const auto found = names_left_out_.find(name);
    if (found != names_left_out_.end() && (!below || found->second)) return true;
    name = parent_of(name);
  }
  return false;
}

std::string Catalog::set(const Change& change) {
  const Item& item = change.item;
  auto& [name, key] = *keys_.try_emplace(keys_.end(), item.first);  // a load ascends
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
  if (!added && !source.value.empty() && source.value == change.value) return {};
  if (!added) retract(source);
  ParsedRecords parsed = parser_.parse(change);
  std::string value = parsed.records.empty() ? std::string() : change.value;
  source.value.swap(value);
  publish(source, parsed.records);
  return std::move(parsed.problem);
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
  for (Source* source : sources) {
    publish(*source, parser_.parse(source->own.key, *source->own.field, source->value).records);
  }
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

void Catalog::publish(Source& source, const std::vector<Record>& records) {
  constexpr size_t kRecordWeight = 240;
  source.weight = bytes_of(source);
  bytes_ += source.weight;
  for (const Record& record : records) {
    tree_.add(record, source);
    source.weight += kRecordWeight + record.data.size();
  }
}

void Catalog::retract(const Source& source) {
  bytes_ -= bytes_of(source);
  const auto parsed = parser_.parse(source.own.key, *source.own.field, source.value);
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
  lifetime->deadline = ttl_ms == -1 ? Lifetime::kForever : client::deadline_after(asked, ttl_ms);
}

}  // namespace kvorum::dns
