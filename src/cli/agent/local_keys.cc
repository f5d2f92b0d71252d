#include "cli/agent/local_keys.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/parse_number.h"

namespace kvorum::cli::agent {

namespace {

// Instances without an address get that of the node when they are published.
constexpr const char* kLocalHost = "127.0.0.1";

}  // namespace

std::string record_key_of(std::string_view key) {
  const auto state = client::HealthPath::parse(key.substr(LocalKeys::kPrefix.size()));
  return state ? std::string(LocalKeys::kPrefix).append(state->subject) : std::string(key);
}

LocalKeys::LocalKeys(const std::string& node)
    : registry_({std::string(kPrefix), InstanceRule::kAll, node}) {
  config_.consul.node_name = node;
  config_.services.check_networks = {"0.0.0.0/0", "::/0"};
}

consul::registry::Caller LocalKeys::caller(const consul::Rights& rights) const {
  return {registry_, config_, rights, {{node()}, kLocalHost}, kLocalHost};
}

std::string LocalKeys::path_in_cluster(std::string_view key) const {
  std::string path(key.substr(kPrefix.size()));
  const auto state = client::HealthPath::parse(path);
  if ((state ? state->subject : path).starts_with(kNodesFolder)) return path;
  const std::string name = node_key().substr(kPrefix.size() + kNodesFolder.size());
  return path.insert(state ? path.rfind('/') : path.size(), "@" + name);
}

void LocalKeys::apply(const client::Change& change) {
  on_change(change);
  registry_.apply(change);
}

void LocalKeys::set(const std::string& key, Entry entry) {
  next_deadline_ = std::min(next_deadline_, entry.deadline);
  const auto [stored, is_new] = entries_.try_emplace(key);
  const auto expires = [](const Entry& each) { return each.deadline != Monotonic::max(); };
  // A check that has become a TTL check must not look as if its state were from before.
  const bool differs =
      is_new || stored->second.value != entry.value || expires(stored->second) != expires(entry);
  stored->second = std::move(entry);
  if (differs) apply({client::Change::Kind::kSet, ++revision_, {key, {}}, stored->second.value});
}

void LocalKeys::remove(const std::string& key) {
  if (entries_.erase(key) > 0) apply({client::Change::Kind::kRemove, ++revision_, {key, {}}});
}

// command = "SET" key value ["PX" milliseconds] | "RENEW" key value milliseconds | "DEL" key
void LocalKeys::run(const consul::registry::Plan& plan, Monotonic now) {
  for (const auto* commands : {&plan.commands, &plan.restarts}) {
    for (const client::Request& command : *commands) {
      if (command[0] == "DEL") {
        remove(command[1]);
      } else if (command.size() == 3) {
        set(command[1], {command[2]});
      } else {
        const std::chrono::milliseconds ttl(parse_number<uint64_t>(command.back()).value_or(0));
        set(command[1], {command[2], now + ttl});
      }
    }
  }
}

bool LocalKeys::expire(Monotonic now) {
  if (now < next_deadline_) return false;
  next_deadline_ = Monotonic::max();
  std::vector<std::string> expired;
  for (const auto& [key, entry] : entries_) {
    if (entry.deadline <= now) {
      expired.push_back(key);
    } else {
      next_deadline_ = std::min(next_deadline_, entry.deadline);
    }
  }
  for (const std::string& key : expired) remove(key);
  return !expired.empty();
}

}  // namespace kvorum::cli::agent
