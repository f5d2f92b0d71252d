#include "cli/agent/permissions.h"

#include <algorithm>
#include <utility>

#include "frontend/consul/agents/protocol.h"
#include "frontend/consul/json.h"

namespace kvorum::cli::agent {

namespace {

using consul::agents::kMayRead;
using consul::agents::kMayWrite;

constexpr std::chrono::seconds kGrantIsFresh{10};
constexpr std::chrono::milliseconds kAskPatience{2000};
constexpr std::chrono::milliseconds kOutagePatience{500};
constexpr size_t kAskedBytesMax = 128 << 10;
constexpr size_t kTokensMax = 256;
constexpr size_t kSparePathsMax = 1024;

}  // namespace

// A denial is never taken from an earlier request, so a new permission works at once.
std::shared_ptr<Cluster::Call> Permissions::ask(const consul::Token& token,
                                                const std::set<std::string>& keys, Monotonic began,
                                                std::function<void(bool)> done) {
  const auto known = known_.find(token);
  if (known != known_.end() && known->second.refusal && known->second.at >= began) return nullptr;
  const auto is_fresh = [&](const std::string& path) {
    if (known == known_.end() || known->second.refusal) return false;
    const auto answer = known->second.paths.find(path);
    if (answer == known->second.paths.end()) return false;
    const auto [rights, at] = answer->second;
    return at >= (rights == (kMayRead | kMayWrite) ? began - kGrantIsFresh : began);
  };
  std::vector<std::string> paths;
  size_t bytes = 0;
  for (const std::string& key : keys) {
    std::string path = registrations_.keys().path_in_cluster(key);
    if (is_fresh(path) || bytes > kAskedBytesMax) continue;
    bytes += path.size();
    paths.push_back(std::move(path));
  }
  if (paths.empty()) return nullptr;
  return cluster_.call({.target = std::string(consul::agents::kRightsPath),
                        .token = token,
                        .body = [text = consul::text_of(consul::Json(paths))] { return text; },
                        .reply_timeout = kAskPatience,
                        .patience = cluster_.is_reachable() ? kAskPatience : kOutagePatience},
                       [this, token, paths, then = std::move(done)](const Reply& reply) {
                         if (reply.is_verdict()) take(token, paths, reply);
                         then(reply.is_verdict());
                       });
}

void Permissions::take(const consul::Token& token, const std::vector<std::string>& paths,
                       const Reply& reply) {
  Known& known = known_[token];
  known.at = loop_.now();
  known.refusal = reply.head.status != 200 ? std::optional(reply.body) : std::nullopt;
  if (known.refusal) known.paths.clear();
  forget_oldest(known);
  const consul::Json list = consul::parse_json(reply.body).value_or(consul::Json());
  for (size_t i = 0; i < paths.size() && !known.refusal; ++i) {
    const bool is_given = list.is_array() && i < list.size() && list[i].is_number_unsigned();
    known.paths[paths[i]] = {is_given ? list[i].get<unsigned>() : 0, known.at};
  }
}

void Permissions::forget_oldest(Known& current) {
  if (current.paths.size() > registrations_.keys().entries().size() + kSparePathsMax) {
    std::erase_if(current.paths, [&](const auto& each) {
      return current.at - each.second.at > 2 * kGrantIsFresh;
    });
  }
  if (known_.size() <= kTokensMax) return;
  known_.erase(std::ranges::min_element(known_, {}, [&](const auto& each) {
    return std::tuple(&each.second == &current, !each.second.refusal, each.second.at);
  }));
}

std::optional<std::string> Permissions::refusal_of(const consul::Token& token) const {
  const auto known = known_.find(token);
  return known == known_.end() ? std::nullopt : known->second.refusal;
}

std::optional<unsigned> Permissions::known_rights_to(const consul::Token& token,
                                                     std::string_view key) const {
  const auto known = known_.find(token);
  if (known == known_.end()) return std::nullopt;
  const auto answer = known->second.paths.find(registrations_.keys().path_in_cluster(key));
  return answer == known->second.paths.end() ? std::nullopt : std::optional(answer->second.rights);
}

// Without an answer, a token has what it has registered, and may add an instance. The cluster will
// check it when that instance is published.
std::optional<unsigned> Permissions::rights_to(const consul::Token& token,
                                               std::string_view key) const {
  LocalKeys& keys = registrations_.keys();
  if (const std::optional<unsigned> known = known_rights_to(token, key)) return known;
  const SavedState& state = registrations_.state();
  const std::string record = record_key_of(key);
  const std::optional<consul::Token> owner = registrations_.token_of(record);
  const bool is_own =
      owner ? *owner == token : record != keys.node_key() && !keys.entries().contains(record);
  if (is_own || (!token.given && state.is_cluster_open == true)) return kMayRead | kMayWrite;
  return std::nullopt;
}

}  // namespace kvorum::cli::agent
