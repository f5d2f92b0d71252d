#include "frontend/dns/catalog.h"

#include <algorithm>

#include "frontend/dns/service_records.h"

namespace kvorum::dns {

namespace {

constexpr size_t kValueOverheadBytes = 320;

size_t stored_bytes(const std::string& key, const std::string& field, const std::string& value) {
  return kValueOverheadBytes + key.size() + field.size() + value.size();
}

size_t bytes_of(const client::Record& record) {
  return kValueOverheadBytes + record.place.size() + record.value.size();
}

// Without the output, which DNS does not need.
size_t state_bytes(std::string_view key) {
  constexpr size_t kStateOverheadBytes = 112;
  return kStateOverheadBytes + key.size();
}

// _web._tcp.example for _web._tag.example. Empty for other names.
std::string without_tag(std::string_view name) {
  if (name.size() < 2 || name[1] != '_') return {};
  for (std::string_view rest = parent_of(name); rest.size() > 1; rest = parent_of(rest)) {
    if (rest[1] != '_') continue;
    return fmt::format("{}\4_tcp{}", name.substr(0, name.size() - rest.size()), parent_of(rest));
  }
  return {};
}

void link(Source& source, const Lifetime* lifetime) {
  if (lifetime == nullptr) return;
  source.lifetimes.push_back(lifetime);
  source.expires = true;
}

}  // namespace

Catalog::Catalog(const Settings& settings, client::Registry& registry, bool feeds)
    : settings_(settings), registry_(&registry), feeds_(feeds), parser_(settings), tree_(settings) {
  registry.observe(*this);
}

void Catalog::freeze() {
  if (registry_ != nullptr) std::exchange(registry_, nullptr)->end_observing(*this);
}

// Changes

void Catalog::prepare(const Change& change) {
  tree_.set_revision(change.revision);
  problem_.clear();
  had_state_ = parser_.state_of(change.item.first) && registry_->state_at(change.item.first);
}

std::string Catalog::apply(const Change& change) {
  using enum Change::Kind;
  const std::string& key = change.item.first;
  const std::optional<Settings::Place> place = settings_.place_of(key);
  if (!place) return {};
  if (lacks(key)) {
    const bool replaces_all =
        change.kind == kSet && !change.item.second && groups_left_out_.contains(key);
    may_fit_again_ |= change.revision != 0 && (change.kind == kRemove || replaces_all);
    return {};
  }
  std::string problem = place->is_service ? apply_registry(change, key.size() - place->path.size())
                                          : apply_stored(change);
  if (change.kind == kSet) return problem;
  problem = parser_.parse(change).problem;
  if (change.withheld && !problem.empty()) leave_out(parser_.group_of(key));
  return problem;
}

void Catalog::publish(Source& source, const std::vector<Record>& records) {
  constexpr size_t kRecordWeight = 160;
  source.ttl = kTtlMax;
  source.weight = 0;
  for (const Record& record : records) {
    source.ttl = std::min(source.ttl, record.ttl.value_or(settings_.options.ttl_s));
  }
  for (const Record& record : records) {
    tree_.add(record, source);
    source.weight += static_cast<uint32_t>(kRecordWeight + record.data.size());
  }
}

void Catalog::retract(const Source& source, const std::vector<Record>& records) {
  for (auto at = records.rbegin(); at != records.rend(); ++at) tree_.remove(*at, source);
}

void Catalog::relink(Source& source, Source links, FunctionRef<std::vector<Record>()> records) {
  source.lifetimes = std::move(links.lifetimes);
  const bool is_told = links.expires != source.expires && !settings_.secondaries.empty();
  const std::vector<Record> again = is_told ? records() : std::vector<Record>();
  retract(source, again);
  source.expires = links.expires;
  if (is_told) publish(source, again);
}

// Stored records

std::string Catalog::apply_stored(const Change& change) {
  const auto& [name, field] = change.item;
  std::string problem = change.kind == Change::Kind::kSet ? set_stored(change) : std::string();
  const bool needs_links = lifetimes_.apply(change);
  const bool removes = change.kind == Change::Kind::kRemove;
  const auto key = needs_links || removes ? stored_.find(name) : stored_.end();
  if (key == stored_.end()) return problem;
  Fields& fields = key->second;
  auto [next, end] = field ? fields.equal_range(*field) : std::pair(fields.begin(), fields.end());
  while (next != end) {
    const auto each = next++;
    if (removes) {
      erase_stored(key->first, fields, each);
    } else {
      relink(each->second.source, links_of(key->first, each->first),
             [&] { return parser_.parse(key->first, each->second.value).records; });
    }
  }
  if (fields.empty()) stored_.erase(key);
  return problem;
}

std::string Catalog::set_stored(const Change& change) {
  auto& [key, fields] = *stored_.try_emplace(stored_.end(), change.item.first);  // a load ascends
  // A string may overwrite a collection.
  while (!change.item.second && !fields.empty() && !fields.rbegin()->first.empty()) {
    erase_stored(key, fields, std::prev(fields.end()));
  }
  const std::string field = change.item.second.value_or("");
  if (const auto old = fields.find(field); old != fields.end()) {
    if (!change.value.empty() && old->second.value == change.value) return {};
    erase_stored(key, fields, old);
  }
  ParsedRecords parsed = parser_.parse(change);
  Stored& stored = fields[field];
  if (!parsed.records.empty()) stored.value = std::string(change.value);
  stored.source = links_of(key, field);
  bytes_ += stored_bytes(key, field, stored.value);
  publish(stored.source, parsed.records);
  return std::move(parsed.problem);
}

void Catalog::erase_stored(const std::string& key, Fields& fields, Fields::iterator field) {
  const Stored& stored = field->second;
  bytes_ -= stored_bytes(key, field->first, stored.value);
  retract(stored.source, parser_.parse(key, stored.value).records);
  fields.erase(field);
}

Source Catalog::links_of(const std::string& key, const std::string& field) const {
  Source source;
  source.key = &key;
  link(source, lifetimes_.find(key));
  link(source, lifetimes_.find(key, field));
  return source;
}

// Instances

std::string Catalog::apply_registry(const Change& change, size_t prefix_bytes) {
  const std::string& key = change.item.first;
  if (feeds_) feed(change);
  if (lifetimes_.apply(change)) relink_instances(change.item);
  if (parser_.state_of(key)) {
    if (had_state_) bytes_ -= state_bytes(key);
    if (registry_->state_at(key) != nullptr) bytes_ += state_bytes(key);
    return {};
  }
  if (change.kind != Change::Kind::kSet) return {};
  return has_instance(change, prefix_bytes) ? std::move(problem_) : parser_.parse(change).problem;
}

void Catalog::feed(const Change& change) {
  const std::string& key = change.item.first;
  const std::string_view path = settings_.place_of(key)->path;
  if (!path.starts_with(kHealthFolder)) return registry_->apply(change);
  if (!parser_.state_of(key)) return;
  Change bare = change;
  bare.value = client::name_of(client::CheckState::of({}, change.value).health);
  registry_->apply(bare);
}

bool Catalog::has_instance(const Change& change, size_t prefix_bytes) const {
  const std::string place = client::Record::Source::of(change, prefix_bytes).place();
  return std::ranges::any_of(registry_->at(place), [&change](const client::Record* record) {
    return record->is_instance() && record->key == change.item.first &&
           record->element() == change.item.second.value_or("");
  });
}

void Catalog::added(const client::Record& record) {
  if (!settings_.place_of(record.key)->is_service || lacks(record.key)) return;
  Source& source = instances_[&record] = links_of(record);
  bytes_ += bytes_of(record);
  if (record.is_node()) judge_node(record.node);
  if (!record.is_instance()) return;
  source.health = registry_->health_of(record);
  ParsedRecords parsed = records_of_instance(settings_, record, source.health);
  problem_ = std::move(parsed.problem);
  if (source.health != client::Health::kCritical) publish(source, parsed.records);
}

void Catalog::removed(const client::Record& record) {
  const auto found = instances_.find(&record);
  if (found == instances_.end()) return;
  retract(found->second, records_of(record, found->second.health));
  bytes_ -= bytes_of(record);
  instances_.erase(found);
  if (record.is_node()) judge_node(record.node);
}

void Catalog::state_changed(const client::Record& record, client::Health own_health_before,
                            bool /*is_only_output*/) {
  if (record.own_health == own_health_before) return;
  if (record.is_node()) judge_node(record.node);
  if (record.is_instance()) judge(record);
}

void Catalog::judge_node(std::string_view name) {
  const client::RegistryNode* node = registry_->node(name);
  if (node == nullptr) return;
  for (const auto& [id, instance] : node->instances) judge(*instance);
}

void Catalog::judge(const client::Record& instance) {
  const auto found = instances_.find(&instance);
  const client::Health health = registry_->health_of(instance);
  if (found == instances_.end() || found->second.health == health) return;
  Source& source = found->second;
  const std::vector<Record> before = records_of(instance, std::exchange(source.health, health));
  const std::vector<Record> after = records_of(instance, health);
  if (after == before) return;
  retract(source, before);
  publish(source, after);
}

std::vector<Record> Catalog::records_of(const client::Record& instance,
                                        client::Health health) const {
  if (!instance.is_instance() || health == client::Health::kCritical) return {};
  return records_of_instance(settings_, instance, health).records;
}

Source Catalog::links_of(const client::Record& instance) const {
  Source source;
  link(source, lifetimes_.find(instance.key));
  if (instance.holder == client::Record::Holder::kField) {
    link(source, lifetimes_.find(instance.key, instance.element()));
  }
  for (const client::RecordCheck& check : instance.checks) {
    if (check.kind != client::Check::Kind::kTtl) continue;
    source.expires = true;
    const std::string state = instance.key_of(check.leaf);
    if (parser_.state_of(state)) link(source, lifetimes_.find(state));
  }
  return source;
}

void Catalog::relink_instances(const Item& item) {
  const auto& [key, field] = item;
  const std::optional<RecordParser::State> state = parser_.state_of(key);
  std::vector<const client::Record*> records =
      registry_->at(state ? std::string(state->prefix).append(state->path.subject)
                          : client::subject_of(key, field.value_or("")));
  // The elements of a collection.
  if (!state && !field) std::ranges::copy(registry_->under(key + '/'), back_inserter(records));
  for (const client::Record* record : records) {
    const auto found = instances_.find(record);
    if (found == instances_.end() || (!state && record->key != key)) continue;
    Source& source = found->second;
    relink(source, links_of(*record), [&] { return records_of(*record, source.health); });
  }
}

const Source* Catalog::source_of(const client::Record& instance) const {
  const auto found = registry_ != nullptr ? instances_.find(&instance) : instances_.end();
  return found == instances_.end() ? nullptr : &found->second;
}

// Memory

bool Catalog::lacks(std::string_view key) const {
  return !groups_left_out_.empty() && groups_left_out_.contains(parser_.group_of(key));
}

std::optional<std::string> Catalog::leave_out_largest() {
  // This also limits how often all keys are visited.
  constexpr size_t kShareMin = 16;
  std::map<std::string, size_t> weights;
  for (const auto& [key, fields] : stored_) {
    size_t& weight = weights[key];
    for (const auto& [field, stored] : fields) {
      weight += stored_bytes(key, field, stored.value) + stored.source.weight;
    }
  }
  for (const auto& [record, source] : instances_) {
    weights[parser_.group_of(record->key)] += bytes_of(*record) + source.weight;
  }
  for (const auto& [key, state] : registry_->states()) {
    if (parser_.state_of(key) && !lacks(key)) weights[parser_.group_of(key)] += state_bytes(key);
  }
  lifetimes_.visit(
      [&](const std::string& key, size_t bytes) { weights[parser_.group_of(key)] += bytes; });
  // Other services depend on the nodes.
  for (const std::string& prefix : settings_.service_prefixes) {
    weights.erase(parser_.group_of(prefix + std::string(kNodesFolder)));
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

void Catalog::leave_out(const std::string& group) {
  const std::optional<Settings::Place> place = settings_.place_of(group);
  const bool is_service = place && place->is_service;
  for (std::string& name : parser_.names_of(group)) names_left_out_[std::move(name)] |= is_service;
  if (is_service) {
    leave_out_service(group, place->path);
  } else {
    apply_stored({Change::Kind::kRemove, 0, {group, std::nullopt}});
  }
  groups_left_out_.emplace(group);
}

void Catalog::leave_out_service(const std::string& group, std::string_view path) {
  std::set<std::string> keys;
  for (const client::Record* record : registry_->under(group)) {
    if (parser_.group_of(record->key) != group) continue;
    keys.emplace(record->key);
    removed(*record);
  }
  const std::string folder = std::string(group).insert(group.size() - path.size(), kHealthFolder);
  const auto& states = registry_->states();
  for (auto at = states.lower_bound(folder); at != states.end(); ++at) {
    if (!at->first.starts_with(folder)) break;
    if (!parser_.state_of(at->first) || parser_.group_of(at->first) != group) continue;
    keys.insert(at->first);
    bytes_ -= state_bytes(at->first);
  }
  lifetimes_.visit([&](const std::string& key, size_t) {
    if (parser_.group_of(key) == group) keys.insert(key);
  });
  for (const std::string& key : keys) {
    const Change removal{Change::Kind::kRemove, registry_->revision(), {key, std::nullopt}};
    lifetimes_.apply(removal);
    if (feeds_) registry_->apply(removal);
  }
}

bool Catalog::is_left_out(std::string_view name) const {
  if (names_left_out_.empty()) return false;
  const auto ports = names_left_out_.find(without_tag(name));
  if (ports != names_left_out_.end() && ports->second) return true;
  for (bool below = false; !name.empty(); below = true) {
    const auto found = names_left_out_.find(name);
    if (found != names_left_out_.end() && (!below || found->second)) return true;
    name = parent_of(name);
  }
  return false;
}

}  // namespace kvorum::dns
