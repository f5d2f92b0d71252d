#include "cli/agent/publisher.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "cli/agent/published_form.h"
#include "frontend/consul/agents/claims.h"
#include "frontend/consul/agents/protocol.h"

namespace kvorum::cli::agent {

namespace {

using consul::Fields;
using consul::Json;
using std::chrono::milliseconds;

constexpr milliseconds kHeartbeatTimeout{2000};
constexpr milliseconds kPauseAfterFailure{250};
constexpr milliseconds kPauseAfterRefusal{10'000};
constexpr std::chrono::seconds kSameProblemPause{60};
constexpr std::chrono::seconds kOtherProblemPause{5};
constexpr size_t kPublishingMax = 8;

// Adds the tagged addresses that Consul derives from the others.
std::map<std::string, std::string> completed(std::map<std::string, std::string> tagged,
                                             const std::string& address) {
  tagged["lan"] = address;
  tagged.emplace("wan", address);
  for (const std::string network : {"lan", "wan"}) {
    const std::string& host = tagged[network];
    tagged.emplace(network + (host.find(':') == host.npos ? "_ipv4" : "_ipv6"), host);
  }
  return tagged;
}

}  // namespace

Publisher::Publisher(net::EventLoop& loop, Cluster& cluster, Registrations& registrations)
    : loop_(loop),
      cluster_(cluster),
      registrations_(registrations),
      beat_timer_(loop, [this] { beat(); }),
      publish_timer_(loop, [this] { publish_due(); }) {
  registrations.on_change = [this](const std::string& key) { note_change(key); };
  note_change_of_all();
}

void Publisher::configure(NodeSettings settings) {
  settings_ = std::move(settings);
  pacer_.limits = settings_.outputs;
  node_fingerprint_.reset();
  note_change(registrations_.keys().node_key());
  note_change_of_all();
  // A token that was refused may have been replaced.
  for (const std::string& key : unpublished_) items_.at(key).retry_at = {};
}

// Instances

void Publisher::note_change_of_all() {
  std::set<std::string> keys;
  for (const auto& [key, entry] : registrations_.keys().entries()) keys.insert(record_key_of(key));
  for (const auto& [key, token] : registrations_.state().tokens) keys.insert(record_key_of(key));
  for (const auto& [key, item] : items_) keys.insert(key);
  for (const std::string& key : keys) note_change(key);
}

void Publisher::note_change_of_node(const client::Record* node) {
  Json body{{"Node", registrations_.keys().node()}};
  if (node != nullptr) describe_node(*node, pacer_.outputs_of(std::string(node->key)), body);
  const uint64_t fingerprint = sip_hash({}, consul::text_of(body));
  if (std::exchange(node_fingerprint_, fingerprint) == fingerprint) return;
  node_changed_at_ = ++changes_;
  beat_timer_.once({});
}

void Publisher::note_tags(const client::Record* instance, Item& item) {
  std::optional<uint64_t> own;
  if (instance != nullptr) own = sip_hash({}, consul::text_of(instance->tags));
  item.has_new_tags |= item.own_tags && item.own_tags != own;
  item.own_tags = own;
  if (item.has_new_tags || instance == nullptr || !instance->tag_override)
    item.catalog_tags = nullptr;
}

void Publisher::note_change(const std::string& key) {
  const client::Record* record = registrations_.keys().registry().string_at(key);
  pacer_.update(key, record, loop_.now());
  if (key == registrations_.keys().node_key()) return note_change_of_node(record);
  Item& item = items_[key];
  note_tags(record, item);
  Json ignored;
  const std::optional<uint64_t> wanted = describe(key, item, ignored);
  if (item.is_published && item.wanted == wanted) return;
  item.wanted = wanted;
  item.is_published = false;
  item.changed_at = ++changes_;
  item.retry_at = {};
  if (!item.call) item.withdraws = false;
  unpublished_.insert(key);
  publish_timer_.once({});
}

// key = prefix service "/" id
std::optional<uint64_t> Publisher::describe(const std::string& key, const Item& item, Json& body) {
  const std::string_view path = std::string_view(key).substr(LocalKeys::kPrefix.size());
  const size_t slash = path.find('/');
  body = {{"Node", registrations_.keys().node()},
          {"Service", client::name_in_path(path.substr(0, slash))},
          {"ID", client::name_in_path(path.substr(slash + 1))}};
  const client::Record* record = registrations_.keys().registry().string_at(key);
  if (record == nullptr || !record->is_registered || on_left_) return std::nullopt;
  body["KeepsTags"] = record->tag_override && !item.has_new_tags;
  return describe_instance(*record, pacer_.outputs_of(key), registrations_.state().address,
                           item.catalog_tags, body);
}

void Publisher::publish_due() {
  if (!has_node_ || !cluster_.is_reachable()) return;
  bool some_wait = false;
  for (const std::string& key : unpublished_) {
    if (publishing_ == kPublishingMax) return;
    Item& item = items_.at(key);
    some_wait |= item.retry_at > loop_.now();
    if (!item.call && item.retry_at <= loop_.now()) publish(key, item);
  }
  if (some_wait) publish_timer_.once(kPauseAfterFailure);
  if (on_left_ && publishing_ == 0) remove_node();
  if (is_deferred_ && problem_ == "" && has_tried_all()) beat();
}

// Since the node was deferred. Later changes must not keep the node failed.
bool Publisher::has_tried_all() const {
  return std::ranges::none_of(unpublished_,
                              [this](const std::string& key) { return items_.at(key).is_untried; });
}

// The agent's login only stands in for a caller's token to remove an instance.
void Publisher::publish(const std::string& key, Item& item) {
  const std::optional<consul::Token> own = registrations_.token_of(key);
  const bool has_own = own && !item.withdraws && (item.wanted || item.refusal.empty());
  Json body;
  describe(key, item, body);
  if (item.withdraws) body.erase("Value");
  ++publishing_;
  item.call = cluster_.call(
      {.target = std::string(consul::agents::kPublishPath),
       .token = has_own ? own : settings_.token,
       .body = [text = consul::text_of(body)] { return text; }},
      [this, key, at = item.changed_at](const Reply& reply) { on_published(key, at, reply); });
}

void Publisher::on_published(const std::string& key, uint64_t changed_at, const Reply& reply) {
  --publishing_;
  publish_timer_.once({});
  Item& item = items_.at(key);
  item.call.reset();
  if (reply.head.status == 200 || item.withdraws) item.is_untried = false;
  const bool is_current = std::exchange(item.changed_at, ++changes_) == changed_at;
  const bool has_withdrawn = std::exchange(item.withdraws, false);
  if (!is_current) return;
  if (has_withdrawn) {
    item.retry_at = loop_.now() + kPauseAfterRefusal;
    return;
  }
  if (reply.head.status != 200) {
    // One instance must not keep the whole node failed.
    const bool holds_up_node = is_deferred_ && problem_ == "" &&
                               loop_.now() > deferred_at_ + consul::agents::kHeartbeatTtl;
    const bool is_refusal =
        reply.is_verdict() || reply.body.starts_with("NOSPACE") || holds_up_node;
    // An instance must not stay healthy in the cluster because its token no longer works.
    const client::Record* record = registrations_.keys().registry().string_at(key);
    item.withdraws = is_refusal && item.wanted && record != nullptr &&
                     (is_deferred_ ? record->own_health == client::Health::kCritical
                                   : has_proven_failure(*record));
    const bool tries_own_login = item.withdraws || (!item.wanted && item.refusal.empty());
    if (is_refusal && !tries_own_login) item.is_untried = false;
    item.retry_at =
        loop_.now() + (is_refusal && !tries_own_login ? kPauseAfterRefusal : kPauseAfterFailure);
    if (is_refusal && std::exchange(item.refusal, reply.body) != reply.body) {
      log_warning("the cluster refuses to {} {}: {}", item.wanted ? "register" : "deregister", key,
                  reply.body);
    }
    return on_progress();
  }
  item.is_published = true;
  item.has_new_tags = false;
  item.refusal.clear();
  if (const Json json = consul::parse_json(reply.body).value_or(Json()); json.contains("Tags")) {
    Json ignored;
    item.catalog_tags = json["Tags"];
    item.wanted = describe(key, item, ignored);
  }
  unpublished_.erase(key);
  registrations_.set_unconfirmed(key, false);
  on_progress();
}

std::optional<std::string> Publisher::outcome_of(const std::string& key) const {
  if (!cluster_.is_reachable()) return "";
  if (problem_ && !problem_->empty()) return *problem_;
  if (key == registrations_.keys().node_key()) {
    return node_published_at_ >= node_changed_at_ ? std::optional("") : std::nullopt;
  }
  if (is_deferred_) return std::nullopt;
  if (!unpublished_.contains(key)) return "";
  const Item& item = items_.at(key);
  return item.retry_at > loop_.now() && item.wanted ? std::optional(item.refusal) : std::nullopt;
}

// The node

void Publisher::beat() {
  if (node_call_ || on_left_) return;
  for (const std::string& key : pacer_.due_keys(loop_.now())) note_change(key);
  node_call_ = cluster_.call({.target = std::string(consul::agents::kHeartbeatPath),
                              .token = settings_.token,
                              .body = [this] { return heartbeat_body(); },
                              .is_heartbeat = true,
                              .reply_timeout = kHeartbeatTimeout},
                             [this](const Reply& reply) { on_beaten(reply); });
}

std::string Publisher::heartbeat_body() {
  SavedState& state = registrations_.state();
  const std::string& address =
      settings_.address.empty() ? cluster_.local_host() : settings_.address;
  if (std::exchange(state.address, address) != address) {
    registrations_.save_soon();
    note_change_of_all();
  }
  // An agent that has lost its folder gets the same id again, and so the same node.
  if (state.node_id.empty()) {
    state.node_id = consul::agents::node_id_of(
        fmt::format("agent {} {} {}", state.node_name, address, settings_.ports));
    registrations_.save_soon();
  }
  uint64_t digest = 0;
  for (const auto& [key, item] : items_) digest += item.wanted.value_or(0);
  Json body{{"Node", state.node_name}, {"ID", state.node_id},  {"Address", address},
            {"Digest", digest},        {"IsKnown", has_node_}, {"Insists", settings_.insists}};
  body["FormerAddress"] = claimed_address_;
  body["Defers"] = !is_deferred_ || !has_tried_all();
  if (!settings_.meta.empty()) body["Meta"] = settings_.meta;
  if (!settings_.tagged_addresses.empty()) {
    body["TaggedAddresses"] = completed(settings_.tagged_addresses, address);
  }
  LocalKeys& keys = registrations_.keys();
  if (const client::Record* node = keys.registry().string_at(keys.node_key())) {
    describe_node(*node, pacer_.outputs_of(keys.node_key()), body);
  }
  beat_began_at_ = changes_;
  return consul::text_of(body);
}

void Publisher::on_beaten(const Reply& reply) {
  node_call_.reset();
  publish_timer_.once({});
  const Json json = consul::parse_json(reply.body).value_or(Json());
  std::string ignored;
  const Fields fields(json, ignored);
  if (reply.head.status != 200 || fields.text("Node").empty()) {
    // Its instances must not be published on another machine's node.
    if (reply.head.status == 409) has_node_ = false;
    if (reply.body.starts_with(consul::agents::kTwinWords)) part_from_twin();
    report(reply.body.empty() ? "the member has sent an empty reply" : reply.body);
    beat_timer_.once(reply.is_verdict() ? consul::agents::kHeartbeatPeriod : kPauseAfterFailure);
    return on_progress();
  }
  take_node(fields);
  learn_members(reply, fields);
  report("");
  if (fields.flag("IsWhole")) {
    if (!fields.flag("IsDeferred")) node_published_at_ = beat_began_at_;
    compare(fields.find("Instances"));
  }
  if (fields.flag("IsDeferred") && !is_deferred_) {
    deferred_at_ = loop_.now();
    for (const std::string& key : unpublished_) {
      items_.at(key).is_untried = true;
      items_.at(key).retry_at = {};
    }
  }
  is_deferred_ = fields.flag("IsDeferred");
  const bool has_news = node_changed_at_ > beat_began_at_;
  beat_timer_.once(has_news ? milliseconds(0) : consul::agents::kHeartbeatPeriod);
  on_progress();
}

// If the node was only this agent's at an earlier address, it fails soon.
void Publisher::part_from_twin() {
  if (!twin_since_) twin_since_ = loop_.now();
  if (loop_.now() - *twin_since_ <
      consul::agents::kHeartbeatTtl + consul::agents::kHeartbeatPeriod) {
    return;
  }
  log_warning(
      "another machine runs with a copy of this agent's folder, so this one takes a new id");
  twin_since_.reset();
  SavedState& state = registrations_.state();
  state.node_id = consul::agents::node_id_of(state.node_id + state.address);
  registrations_.rename(settings_.insists ? std::string(state.node_name)
                                          : consul::agents::machine_host_name());
}

void Publisher::learn_members(const Reply& reply, const Fields& fields) {
  SavedState& state = registrations_.state();
  Members& members = cluster_.members();
  if (members.learn({reply.member, reply.peer, fields.text("Member"), fields.texts("Members")},
                    state.node_id, loop_.now())) {
    state.members = members.learned();
    registrations_.save_soon();
  }
  cluster_.rebalance();
}

void Publisher::take_node(const Fields& reply) {
  SavedState& state = registrations_.state();
  claimed_address_ = state.address;
  twin_since_.reset();
  if (const std::string name = reply.text("Node"); name != state.node_name) {
    log_warning("another machine has the node name {}, so this one is {}", state.node_name, name);
    registrations_.rename(name);
    for (auto& [key, item] : items_) item.is_published = false;
    note_change_of_all();
  }
  const std::string datacenter = reply.text("Datacenter");
  if (std::exchange(state.datacenter, datacenter) != datacenter) registrations_.save_soon();
  if (std::exchange(has_node_, true)) return;
  on_former_nodes(reply.texts("FormerNodes"));
  if (!settings_.datacenter.empty() && settings_.datacenter != datacenter) {
    log_warning("the files name the datacenter {}, but the cluster's consul.datacenter is {}",
                settings_.datacenter, datacenter);
  }
  if (settings_.address.empty() && (state.address.starts_with("127.") || state.address == "::1")) {
    log_warning("other machines cannot reach {}; set --advertise", state.address);
  }
}

// What has changed or was published since the heartbeat began is left to the next one.
void Publisher::compare(const Json* instances) {
  client::ByName<uint64_t> in_cluster;
  std::string ignored;
  for (const Json& instance : instances != nullptr ? *instances : Json::array()) {
    const Fields fields(instance, ignored);
    const std::string key = registrations_.keys().registry().layout().instance_key(
        fields.text("Service"), fields.text("ID"), registrations_.keys().node());
    in_cluster[key] = fields.number("Fingerprint").value_or(0);
    items_.try_emplace(key);
  }
  for (auto each = items_.begin(); each != items_.end();) {
    auto& [key, item] = *each;
    if (item.call || item.changed_at > beat_began_at_) {
      ++each;
      continue;
    }
    const auto found = in_cluster.find(key);
    const bool matches = found != in_cluster.end() ? item.wanted == found->second : !item.wanted;
    item.is_published = instances == nullptr || matches;
    item.is_published ? void(unpublished_.erase(key)) : void(unpublished_.insert(key));
    const bool is_gone = item.is_published && !item.wanted && !on_left_;
    if (is_gone) registrations_.forget(key);
    each = is_gone ? items_.erase(each) : std::next(each);
  }
}

void Publisher::report(const std::string& problem) {
  const std::optional<std::string> before = std::exchange(problem_, problem);
  const SavedState& state = registrations_.state();
  if (problem.empty()) {
    if (before != problem) log_info("node {} is registered at {}", state.node_name, state.address);
    return;
  }
  const Monotonic pause = problem == reported_ ? kSameProblemPause : kOtherProblemPause;
  if (before.value_or("").empty() || loop_.now() - reported_at_ > pause) {
    reported_at_ = loop_.now();
    reported_ = problem;
    log_warning("cannot register the node {}: {}", state.node_name, problem);
  }
}

void Publisher::leave(std::function<void()> done) {
  if (!has_node_ || !cluster_.is_reachable()) return done();
  on_left_ = std::move(done);
  note_change_of_all();
  publish_timer_.once({});
}

// A heartbeat that is under way would bring the node back, so this waits for it.
void Publisher::remove_node() {
  if (node_call_) return;
  node_call_ =
      cluster_.call({.target = "/v1/catalog/deregister",
                     .token = settings_.token,
                     .body =
                         [this] {
                           return consul::text_of(Json{{"Node", registrations_.keys().node()}});
                         }},
                    [this](const Reply& reply) {
                      if (reply.head.status != 200)
                        log_warning("cannot leave the catalog: {}", reply.body);
                      on_left_();
                    });
}

}  // namespace kvorum::cli::agent
