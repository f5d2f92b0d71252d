#include "frontend/dns/catalog.h"

#include <algorithm>

#include "client/instance.h"

namespace kvorum::dns {

namespace {

constexpr size_t kSourceOverheadBytes = 320;
constexpr size_t kMemberOverheadBytes = 128;

size_t bytes_of(const Source& source) {
  return kSourceOverheadBytes + source.own.key.size() + source.own.field->size() +
         source.value.size() + (source.is_member ? kMemberOverheadBytes : 0);
}

void reset_deadline(Lifetime& lifetime, Monotonic deadline) {
  lifetime.deadline = deadline;
  lifetime.checked_at = {};
  lifetime.missing = false;
}

// Without the output, which may be long.
std::string bare_state(std::string_view value) {
  return std::string(client::name_of(client::CheckState::of({}, value).health));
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

// key = prefix service "/" id "@" node. Empty for the common node.
std::string_view named_node_of(const Source& instance) {
  const std::string_view key = instance.own.key;
  const size_t mark = key.find_last_of("@/");
  return mark != std::string_view::npos && key[mark] == '@' ? key.substr(mark + 1) : "";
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
  const std::optional<RecordParser::State> state = parser_.state_of(change.item.first);
  if (!state) {
    update_node(change);
    return update(change);
  }
  if (state->path.leaf == client::kLastFailureLeaf || change.item.second) return {};
  update(change);
  if (change.kind == kSet || change.kind == kRemove) {
    for (Source* instance : instances_of(*state)) judge_again(*instance);
    if (const std::string_view subject = state->path.subject;
        subject.starts_with(client::kNodesFolder)) {
      judge_node(std::string(subject.substr(client::kNodesFolder.size())));
    }
  }
  return {};
}

std::string Catalog::update(const Change& change) {
  using enum Change::Kind;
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
  std::map<std::string, size_t> weights;
  for (const auto& [name, key] : keys_) {
    size_t& weight = weights[parser_.group_of(name)];
    for (const auto& [field, source] : key.sources) weight += source.weight;
  }
  // Other services depend on the nodes.
  weights.erase(
      parser_.group_of(settings_.service_prefixes.front() + std::string(client::kNodesFolder)));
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
  groups_left_out_.emplace(group);
  const std::optional<Settings::Place> place = settings_.place_of(group);
  for (std::string& name : parser_.names_of(group)) {
    names_left_out_[std::move(name)] |= place->is_service;
  }
  const auto remove_from = [&](const std::string& start) {
    for (auto at = keys_.lower_bound(start); at != keys_.end() && at->first.starts_with(start);) {
      const std::string key = (at++)->first;
      if (parser_.group_of(key) == group) remove({key, std::nullopt});
    }
  };
  remove_from(group);
  if (!place || !place->is_service) return;
  remove_from(std::string(group).insert(group.size() - place->path.size(), client::kHealthFolder));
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

std::string Catalog::set(const Change& change) {
  const Item& item = change.item;
  auto& [name, key] = *keys_.try_emplace(keys_.end(), item.first);  // a load ascends
  key.lifetime.key = name;
  // A string may overwrite a collection.
  while (!item.second && !key.sources.empty() && !key.sources.rbegin()->first.empty()) {
    forget(key.sources.rbegin()->second);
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
  if (!added) forget(source);
  ParsedRecords parsed = parser_.parse(change, [&](const client::InstanceDetails& details) {
    source.is_member = change.is_member;
    if (source.is_member) members_.emplace(states_folder(source), &source);
    if (const auto node = named_node_of(source); !node.empty())
      on_named_nodes_.emplace(node, &source);
    return source.health = judge(source, details);
  });
  std::string value = parsed.records.empty() ? std::string() : change.value;
  if (parser_.state_of(name)) value = bare_state(change.value);
  source.value.swap(value);
  publish(source, parsed.records);
  return std::move(parsed.problem);
}

void Catalog::remove(const Item& item) {
  const auto key = keys_.find(item.first);
  if (key == keys_.end()) return;
  for (Source* source : sources_of(item)) forget(*source);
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
  for (Source* source : sources) publish(*source, records_of(*source, source->health));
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
  constexpr size_t kRecordWeight = 160;
  source.weight = bytes_of(source);
  bytes_ += source.weight;
  if (source.health == client::Health::kCritical) return;
  source.ttl = kTtlMax;
  for (const Record& record : records) {
    source.ttl = std::min(source.ttl, record.ttl.value_or(settings_.options.ttl_s));
  }
  for (const Record& record : records) {
    tree_.add(record, source);
    source.weight += kRecordWeight + record.data.size();
  }
}

void Catalog::retract(const Source& source) {
  bytes_ -= bytes_of(source);
  const std::vector<Record> records = records_of(source, source.health);
  for (auto at = records.rbegin(); at != records.rend(); ++at) tree_.remove(*at, source);
}

void Catalog::forget(Source& source) {
  retract(source);
  if (source.is_member) members_.erase({states_folder(source), &source});
  on_named_nodes_.erase({named_node_of(source), &source});
  source.is_member = false;
  source.heartbeats.reset();
}

std::vector<Record> Catalog::records_of(const Source& source, client::Health health) {
  if (health == client::Health::kCritical) return {};
  const auto as_given = [health](const client::InstanceDetails&) { return health; };
  return parser_.parse(source.own.key, *source.own.field, source.value, as_given).records;
}

std::string Catalog::states_folder(const Source& instance) const {
  const std::string_view key = instance.own.key;
  const std::string_view path = settings_.place_of(key)->path;
  const std::string& field = *instance.own.field;
  const std::string subject = client::subject_of(
      path, instance.is_member
                ? client::default_instance_name(client::parse_endpoint(field).value())
                : field);
  return std::string(key.substr(0, key.size() - path.size())) +
         client::HealthPath{subject, {}}.text();
}

client::Health Catalog::judge(Source& instance, const client::InstanceDetails& details) {
  const std::string folder = states_folder(instance);
  if (instance.heartbeats) instance.heartbeats->clear();
  for (const client::Check& check : details.checks) {
    if (check.kind != client::Check::Kind::kTtl) continue;
    if (!instance.heartbeats)
      instance.heartbeats = std::make_unique<std::vector<const Lifetime*>>();
    if (const Source* state = state_at(folder, client::leaf_of(check))) {
      instance.heartbeats->push_back(state->of_key);
    }
  }
  const client::Health own = health_in(folder, details.checks);
  if (!details.from_consul) return own;
  const std::string_view named = named_node_of(instance);
  const auto node = unhealthy_nodes_.find(named.empty() ? settings_.common_node : named);
  return node == unhealthy_nodes_.end() ? own : std::max(own, node->second);
}

const Source* Catalog::state_at(const std::string& folder, std::string_view leaf) const {
  const auto key = keys_.find(std::string(folder).append(leaf));
  return key == keys_.end() || !parser_.state_of(key->first) ? nullptr
                                                             : &key->second.sources.at("");
}

client::Health Catalog::health_in(const std::string& folder,
                                  const std::vector<client::Check>& checks) const {
  const auto value_at = [&](std::string_view leaf) -> std::optional<std::string_view> {
    if (const Source* state = state_at(folder, leaf)) return state->value;
    return std::nullopt;
  };
  return client::health_of(checks, value_at).health;
}

void Catalog::update_node(const Change& change) {
  const std::string_view key = change.item.first;
  const std::string& prefix = settings_.service_prefixes.front();
  if (!key.starts_with(prefix) || !key.substr(prefix.size()).starts_with(client::kNodesFolder))
    return;
  const std::string name(key.substr(prefix.size() + client::kNodesFolder.size()));
  if (change.kind == Change::Kind::kRemove) node_checks_.erase(name);
  if (change.kind == Change::Kind::kSet && !change.item.second) {
    node_checks_[name] = client::InstanceDetails::of(change.value).checks;
  }
  judge_node(name);
}

void Catalog::judge_node(const std::string& name) {
  using enum client::Health;
  const std::string subject = std::string(client::kNodesFolder) + name;
  const std::string folder =
      settings_.service_prefixes.front() + client::HealthPath{subject, {}}.text();
  const auto checks = node_checks_.find(name);
  const client::Health health =
      checks == node_checks_.end() ? kPassing : health_in(folder, checks->second);
  const client::Health before = std::exchange(unhealthy_nodes_[name], health);
  if (health == kPassing) unhealthy_nodes_.erase(name);
  if (health == before) return;
  for (auto at = on_named_nodes_.lower_bound({name, nullptr});
       at != on_named_nodes_.end() && at->first == name; ++at) {
    judge_again(*at->second);
  }
  if (name != settings_.common_node) return;
  for (auto& [key, content] : keys_) {
    const std::optional<Settings::Place> place = settings_.place_of(key);
    if (!place || !place->is_service || parser_.state_of(key)) continue;
    for (auto& [field, source] : content.sources) {
      if (!source.value.empty()) judge_again(source);
    }
  }
}

std::vector<Source*> Catalog::instances_of(const RecordParser::State& state) {
  const std::string_view subject = state.path.subject;
  std::vector<Source*> instances;
  if (subject.starts_with(client::kHealthFolder)) return instances;
  const auto consider = [&](std::string_view path, std::string_view field) {
    const auto key = keys_.find(std::string(state.prefix).append(path));
    if (key == keys_.end() || !settings_.place_of(key->first)->is_service) return;
    const auto source = key->second.sources.find(std::string(field));
    if (source == key->second.sources.end() || source->second.value.empty()) return;
    instances.push_back(&source->second);
  };
  consider(subject, {});
  // The key of a hash is the name of its service, perhaps with a slash.
  if (const size_t slash = subject.find('/'); slash != std::string_view::npos) {
    const std::string_view rest = subject.substr(slash + 1);
    consider(subject.substr(0, slash), rest);
    if (rest.starts_with('/')) consider(subject.substr(0, slash + 1), rest.substr(1));
  }
  const std::string folder = std::string(state.prefix) + client::HealthPath{subject, {}}.text();
  for (auto at = members_.lower_bound({folder, nullptr});
       at != members_.end() && at->first == folder; ++at) {
    instances.push_back(at->second);
  }
  return instances;
}

void Catalog::judge_again(Source& instance) {
  const client::Health health = judge(instance, client::InstanceDetails::of(instance.value));
  if (health == instance.health) return;
  const std::vector<Record> records = records_of(instance, health);
  const bool differs = records != records_of(instance, instance.health);
  if (differs) retract(instance);
  instance.health = health;
  if (differs) publish(instance, records);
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
