#include "cli/versions/rollback_plan.h"

#include <iterator>
#include <set>
#include <utility>

#include "base/key_selection.h"
#include "cli/printing.h"
#include "cli/versions/history.h"
#include "cli/versions/key_creation.h"
#include "client/event.h"
#include "resp/request_writer.h"

namespace kvorum::cli {

namespace {

using client::Expected;

constexpr size_t kListedKeysPerPage = 5000;
constexpr size_t kPipelinedAtOnce = 500;

Expected<void> call_portion(client::Remote& client, const std::vector<client::Request>& requests,
                            size_t first, Millis timeout, const TakeReply& take) {
  const size_t end = std::min(requests.size(), first + kPipelinedAtOnce);
  std::string encoded;
  for (size_t i = first; i < end; ++i) encoded += resp::encode_request(requests[i]);
  if (Expected<void> sent = client.send_encoded(encoded); !sent) return sent;
  for (size_t i = first; i < end; ++i) {
    const auto reply = client.receive(now() + timeout);
    if (!reply) return tl::unexpected(reply.error());
    if (!*reply) return tl::unexpected(client::Error{{"no reply"}, client::ErrorKind::kNodeFailed});
    if (Expected<void> taken = take(i, **reply); !taken) return taken;
  }
  return {};
}

client::Request condition_for(const KeyBounds& bounds, const KeyListing& listing) {
  size_t count = 0;
  EventId newest;
  for (auto key = listing.keys.lower_bound(bounds.from);
       key != listing.keys.end() && bounds.contains(key->first); ++key) {
    ++count;
    newest = std::max(newest, key->second.modified);
  }
  return {"CHECKALL", range_text(bounds), std::to_string(count), newest.to_string()};
}

template <class Map>
bool has_key_within(const Map& keys, const KeyBounds& bounds) {
  const auto first = keys.lower_bound(bounds.from);
  return first != keys.end() && bounds.contains(first->first);
}

}  // namespace

std::string PrefixRollback::pattern() const {
  return only_key ? literal_pattern(prefix) : client::prefix_pattern(prefix);
}

Expected<KeyListing> list_keys(client::Remote& client, const PrefixRollback& rollback) {
  const std::string pattern = rollback.pattern();
  KeyListing listing;
  std::optional<std::string> after;
  while (true) {
    client::Request request = client::fetch_all(pattern, kListedKeysPerPage, after);
    request.insert(request.end(), {"NOVALUES", "WITHCREATED"});
    const auto reply = client.call(request);
    if (!reply) return tl::unexpected(reply.error());
    const Result<client::Page> page = client::Page::parse(*reply);
    if (!page) return own_failure(page.error().message);
    const auto id_of = [](std::string_view text) {
      return EventId::parse(text).value_or(EventId{});
    };
    if (!after) listing.id = id_of(page->id);
    for (const client::Entry& entry : page->entries) {
      if (rollback.keeps(entry.key)) continue;
      listing.keys[entry.key] = {id_of(entry.id), id_of(entry.created), entry.ttl_ms >= 0};
    }
    if (page->entries.size() < kListedKeysPerPage) return listing;
    after = page->entries.back().key;
  }
}

// A rollback of one key does what it is told.
Expected<LiveKeys> read_live_keys(client::Remote& client, const PrefixRollback& rollback) {
  if (rollback.only_key || rollback.database != 0) return LiveKeys();
  return LiveKeys::read(client, rollback.prefix);
}

RollbackPlan::RollbackPlan(const PrefixRollback& rollback, const KeyListing& listing,
                           const LiveKeys& live, KeyChanges changes, std::set<std::string> spared)
    : left_out(std::move(spared)) {
  for (const std::string& kept : rollback.kept) changes.erase(kept);
  keys = changes.size();
  if (!rollback.only_missing) add_conditions(rollback, listing, live, changes);
  for (auto& [key, own] : changes) {
    if (listing.find(key) == nullptr) ++created;
    if (own.back()[0] == "DEL") ++deleted;
    if (rollback.only_missing) {
      add_missing(live, key, std::move(own));
    } else {
      std::ranges::move(own, std::back_inserter(commands));
    }
  }
}

// A condition on a range would fail as long as applications write, so each key has its own.
void RollbackPlan::add_missing(const LiveKeys& live, const std::string& key,
                               std::vector<client::Request> own) {
  if (!live.is_part_of_session(key, own) && turn_into_creation(own)) {
    (live.is_in_registry(key) ? commands : creations).push_back(std::move(own.front()));
    return;
  }
  conditions.push_back(condition_for({key, key + '\0'}, KeyListing()));
  std::ranges::move(own, std::back_inserter(commands));
}

// For the ranges between the keys that are kept.
void RollbackPlan::add_conditions(const PrefixRollback& rollback, const KeyListing& listing,
                                  const LiveKeys& live, const KeyChanges& changes) {
  std::set<std::string> untouched(rollback.kept.begin(), rollback.kept.end());
  for (const auto& [key, now] : listing.keys) {
    if (live.keeps(key) && !changes.contains(key)) untouched.insert(key);
  }
  KeyBounds rest = KeySelection::of_glob(rollback.pattern()).bounds();
  if (rollback.only_key) rest = {rollback.prefix, rollback.prefix + '\0'};
  for (const std::string& kept : untouched) {
    const KeyBounds gap{rest.from, kept};
    // The gaps between the live keys of a large registry would not fit into a transaction.
    const bool matters =
        rollback.keeps(kept) || has_key_within(listing.keys, gap) || has_key_within(changes, gap);
    if (kept > rest.from && matters) conditions.push_back(condition_for(gap, listing));
    rest.from = kept + '\0';
  }
  conditions.push_back(condition_for(rest, listing));
}

Expected<std::optional<RollbackPlan>> PlanFinisher::finish(client::Remote& client,
                                                           const PrefixRollback& rollback,
                                                           const KeyListing& listing,
                                                           const LiveKeys& live,
                                                           KeyChanges changes) {
  if (live.awaits_heartbeat(changes) && !std::exchange(has_waited_, true)) {
    client::wait_readable({}, now() + LiveKeys::kHeartbeatPatience);
    return std::nullopt;
  }
  auto spared = live.spare(client, lost_sessions_, changes);
  if (!spared) return tl::unexpected(spared.error());
  RollbackPlan plan(rollback, listing, live, std::move(changes), std::move(*spared));
  const auto is_in_doubt = [this](const std::string& key) {
    return lost_sessions_.is_in_doubt(key);
  };
  if (std::ranges::any_of(plan.left_out, is_in_doubt)) {
    plan.advice = "sessions are left out because their last locks are not known: " +
                  versions_advice(client, lost_sessions_.prefix());
  }
  return plan;
}

Expected<void> call_each(client::Remote& client, const std::vector<client::Request>& requests,
                         Millis timeout, const TakeReply& take) {
  for (size_t first = 0; first < requests.size(); first += kPipelinedAtOnce) {
    Expected<void> called = call_portion(client, requests, first, timeout, take);
    if (called) continue;
    client.disconnect();
    return called;
  }
  return {};
}

tl::unexpected<client::Error> refused_command(const client::Request& command,
                                              const resp::Value& reply) {
  return own_failure(fmt::format("{} {}: {}", command[0], printable(command[1]), reply.text));
}

}  // namespace kvorum::cli
