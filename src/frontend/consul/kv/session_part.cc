#include "frontend/consul/kv/session_part.h"

#include <sys/random.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

#include "base/check.h"
#include "base/letter_case.h"
#include "client/fetch.h"
#include "frontend/consul/exchange.h"
#include "frontend/consul/kv/invalidator.h"
#include "frontend/consul/kv/scripts.h"
#include "frontend/consul/kv/session.h"
#include "frontend/consul/kv/session_conditions.h"

namespace kvorum::consul {

namespace {

// So many conditions are tested after each change of the registry, and more after a pause.
constexpr size_t kPromptConditionsMax = 256;
constexpr std::chrono::milliseconds kConditionsPause{100};

std::string random_session_id() {
  std::array<uint16_t, 8> bits{};
  CHECK(getrandom(bits.data(), sizeof(bits), 0) == sizeof(bits), "getrandom failed");
  return fmt::format("{:04x}{:04x}-{:04x}-{:04x}-{:04x}-{:04x}{:04x}{:04x}", bits[0], bits[1],
                     bits[2], bits[3], bits[4], bits[5], bits[6], bits[7]);
}

class SessionPart final : public Part {
 public:
  explicit SessionPart(Context& context) : context_(context) {
    context.has_sessions = [this](const client::Record& record) { return depend_on(record); };
  }

 private:
  // Which of a session's keys exist.
  struct Known {
    std::optional<Session> session;
    uint64_t revision = 0;
    bool has_lease = false;
    bool holds = false;
  };

  std::vector<client::Mirror::Source> sources() const override {
    return {{records_, Session::kRecordBytesMax}, {leases_, 1}, {held_, 1}};
  }
  std::vector<Route> routes() override;
  void clear() override;
  void apply(const client::Change& change) override;
  void commit(bool loaded) override;
  void sample(Counters& counters) const override { counters.sessions = known_.size(); }
  void apply_record(const std::string& id, const client::Change& change);
  Known& touch(const std::string& id);
  void test_conditions();
  bool depend_on(const client::Record& record) const;

  void create(Exchange& exchange);
  void destroy(Exchange& exchange);
  void renew(Exchange& exchange) { renew_known(exchange, find(std::string(exchange.argument()))); }
  void renew_from_store(Exchange& exchange);
  void renew_known(Exchange& exchange, const Known* known);
  void info(Exchange& exchange);
  void list_all(Exchange& exchange) { list(exchange, std::nullopt); }
  void list_of_node(Exchange& exchange);
  void list(Exchange& exchange, const std::optional<std::string>& node);
  const Known* find(const std::string& id) const;
  std::string json_of(std::string_view id, const Known& known) const {
    return known.session->reply(id, known.revision);
  }

  Context& context_;
  const Config::Consul& options_ = context_.config.consul;
  const std::string records_ = options_.prefix + "session/";
  const std::string leases_ = options_.prefix + "lease/";
  const std::string held_ = options_.prefix + "held/";
  const std::string entries_ = options_.prefix + "kv/";
  std::map<std::string, Known> known_;
  std::set<std::string> touched_;  // since the last commit
  std::map<SessionCondition, std::set<std::string>> dependents_;
  bool conditions_changed_ = false;
  bool test_is_overdue_ = false;  // test_conditions() was called while the copy was not ready
  uint64_t revision_ = 0;         // at least that of the last change of a record
  net::Timer conditions_timer_{context_.loop, [this] { test_conditions(); }};
  Invalidator invalidator_{context_, [this](const std::string& id) {
                             return context_.mirror->is_ready() && !known_.contains(id);
                           }};
};

// The copy

void SessionPart::clear() {
  known_.clear();
  touched_.clear();
  dependents_.clear();
}

SessionPart::Known& SessionPart::touch(const std::string& id) {
  touched_.insert(id);
  return known_[id];
}

void SessionPart::apply(const client::Change& change) {
  const auto& [key, field] = change.item;
  const bool exists = change.kind == client::Change::Kind::kSet || field.has_value();
  if (key.starts_with(records_)) {
    apply_record(key.substr(records_.size()), change);
  } else if (key.starts_with(leases_)) {
    touch(key.substr(leases_.size())).has_lease = exists;
  } else if (key.starts_with(held_)) {
    touch(key.substr(held_.size())).holds = exists;
  } else if (!key.starts_with(entries_)) {
    conditions_changed_ = true;
  }
}

void SessionPart::apply_record(const std::string& id, const client::Change& change) {
  Known& known = touch(id);
  if (const std::optional<Session> old = std::exchange(known.session, std::nullopt)) {
    for (const SessionCondition& condition : conditions_of(*old)) {
      std::set<std::string>& ids = dependents_[condition];
      ids.erase(id);
      if (ids.empty()) dependents_.erase(condition);
    }
  }
  known.revision = change.revision;
  revision_ = std::max(revision_, change.revision);
  context_.waits.note_change(change.item.first);
  if (change.kind != client::Change::Kind::kSet || change.item.second || change.value.empty())
    return;
  Result<Session> session = Session::parse(change.value);
  if (!session) return;
  for (const SessionCondition& condition : conditions_of(*session)) {
    dependents_[condition].insert(id);
    conditions_changed_ = true;
  }
  known.session = std::move(*session);
}

void SessionPart::commit(bool loaded) {
  if (loaded) revision_ = context_.mirror->revision();
  for (const std::string& id : std::exchange(touched_, {})) {
    const Known& known = known_.at(id);
    if (!known.session && !known.has_lease && !known.holds) {
      known_.erase(id);
    } else if (!known.session || (!known.has_lease && known.session->lease_ms() != 0)) {
      invalidator_.add(id, Invalidator::Cause::kLapsed);
    }
  }
  if (!std::exchange(conditions_changed_, false) && !test_is_overdue_) return;
  if (test_is_overdue_ || dependents_.size() <= kPromptConditionsMax) return test_conditions();
  if (!conditions_timer_.armed()) conditions_timer_.once(kConditionsPause);
}

void SessionPart::test_conditions() {
  test_is_overdue_ = !context_.mirror->is_ready();
  if (test_is_overdue_) return;
  std::erase_if(dependents_, [this](const auto& each) {
    if (each.first.test(context_.registry)) return false;
    for (const std::string& id : each.second)
      invalidator_.add(id, Invalidator::Cause::kFailedCheck);
    return true;
  });
}

bool SessionPart::depend_on(const client::Record& record) const {
  return std::ranges::any_of(record.checks, [&](const client::RecordCheck& check) {
    const SessionCondition first{std::string(record.node), std::string(check.id)};
    const auto found = dependents_.lower_bound(first);
    return found != dependents_.end() && found->first.node == first.node &&
           found->first.check == first.check;
  });
}

// The routes

std::vector<Route> SessionPart::routes() {
  using Serve = void (SessionPart::*)(Exchange&);
  const auto route = [this](std::string_view method, std::string_view path, Serve serve,
                            std::string_view argument = {}) {
    return Route{method, path, method == "GET" ? Route::Kind::kRead : Route::Kind::kWrite,
                 [this, serve, argument](Exchange& exchange) {
                   if (argument.empty() || !exchange.argument().empty())
                     return (this->*serve)(exchange);
                   exchange.refuse(400, fmt::format("Missing {}", argument));
                 }};
  };
  Route renewal = route("PUT", "/v1/session/renew/", &SessionPart::renew, "session");
  renewal.bypass = {records_, route({}, {}, &SessionPart::renew_from_store, "session").serve};
  Route creation = route("PUT", "/v1/session/create", &SessionPart::create);
  creation.machine = MachineUse::kDependsOnAgent;
  return {
      creation,
      route("PUT", "/v1/session/destroy/", &SessionPart::destroy, "session"),
      renewal,
      route("GET", "/v1/session/info/", &SessionPart::info, "session"),
      route("GET", "/v1/session/node/", &SessionPart::list_of_node, "node name"),
      route("GET", "/v1/session/list", &SessionPart::list_all),
  };
}

const SessionPart::Known* SessionPart::find(const std::string& id) const {
  const auto found = known_.find(id);
  return found != known_.end() && found->second.session ? &found->second : nullptr;
}

// If a check fails before the record is written, commit() notices that.
void SessionPart::create(Exchange& exchange) {
  const std::string id = random_session_id();
  if (!exchange.rights().may_read(records_ + id)) {
    return exchange.refuse(403, fmt::format("Permission denied: sessions need {}*", records_));
  }
  Result<Session> session = Session::parse(exchange.request().body);
  if (!session) return exchange.refuse(400, session.error().message);
  if (const Status valid = session->validate(); !valid)
    return exchange.refuse(500, valid.error().message);
  bind_session(*session, context_.registry, exchange.machine(), exchange.rights());
  const std::string record = session->record();
  if (record.size() > Session::kRecordBytesMax) {
    return exchange.refuse(413, fmt::format("A session's definition may have at most {} bytes",
                                            Session::kRecordBytesMax));
  }
  for (const SessionCondition& condition : conditions_of(*session)) {
    if (const Status met = condition.test(context_.registry); !met)
      return exchange.refuse(500, met.error().message);
  }
  exchange.eval(create_session_script(), {},
                {options_.prefix, id, record, std::to_string(session->lease_ms())},
                [&exchange, id](const resp::Value&) {
                  exchange.reply_json(fmt::format(R"({{"ID":"{}"}})", id));
                });
}

void SessionPart::destroy(Exchange& exchange) {
  exchange.eval(end_session_script(), {},
                {options_.prefix, std::string(exchange.argument()), "always"},
                [&exchange](const resp::Value&) { exchange.reply_json("true"); });
}

void SessionPart::renew_from_store(Exchange& exchange) {
  const std::string key = records_ + std::string(exchange.argument());
  exchange.fetch_as_port(key, [this, &exchange](const resp::Value& reply) {
    const Result<client::Page> page = client::Page::parse(reply);
    if (!page) return exchange.refuse(500, page.error().message);
    Known known;
    for (const client::Entry& entry : page->entries) {
      const std::string& record = entry.value.text;
      if (record.empty() || record.size() > Session::kRecordBytesMax) continue;
      if (Result<Session> session = Session::parse(record)) known.session = std::move(*session);
      known.revision = client::revision_of(entry.id);
    }
    renew_known(exchange, known.session ? &known : nullptr);
  });
}

void SessionPart::renew_known(Exchange& exchange, const Known* known) {
  const std::string id(exchange.argument());
  if (!exchange.rights().may_read(records_ + id)) {
    return exchange.refuse(403, fmt::format("Permission denied: sessions need {}*", records_));
  }
  const auto not_found = [&exchange, id] {
    exchange.refuse(404, fmt::format("Session id '{}' not found", id));
  };
  if (known == nullptr) return not_found();
  const std::string json = fmt::format("[{}]", json_of(id, *known));
  if (known->session->lease_ms() == 0) return exchange.reply_json(json);
  const std::string lease_ms = std::to_string(known->session->lease_ms());
  exchange.call({{"RENEW", leases_ + id, lease_ms, lease_ms}},
                [&exchange, json, not_found](const resp::Value& renewed) {
                  renewed.integer == 1 ? exchange.reply_json(json) : not_found();
                });
}

void SessionPart::info(Exchange& exchange) {
  const std::string id(exchange.argument());
  const Known* known = exchange.rights().may_read(records_ + id) ? find(id) : nullptr;
  if (exchange.blocks(revision_, {{records_ + id}})) return;
  exchange.reply_json(known != nullptr ? fmt::format("[{}]", json_of(id, *known)) : "[]");
}

void SessionPart::list_of_node(Exchange& exchange) {
  list(exchange, lower_case(exchange.argument()));
}

void SessionPart::list(Exchange& exchange, const std::optional<std::string>& node) {
  if (exchange.blocks(revision_, {{records_, true}})) return;
  net::ReplyBody body(exchange.memory());
  std::string& json = body.text() = "[";
  for (const auto& [id, known] : known_) {
    if (!known.session || (node && lower_case(known.session->node_name()) != *node)) continue;
    if (!exchange.rights().may_read(records_ + id)) continue;
    if (!body.fits()) break;
    if (json.back() != '[') json += ',';
    json += json_of(id, known);
  }
  json += ']';
  exchange.reply_json(body);
}

}  // namespace

std::unique_ptr<Part> make_session_part(Context& context) {
  return std::make_unique<SessionPart>(context);
}

}  // namespace kvorum::consul
