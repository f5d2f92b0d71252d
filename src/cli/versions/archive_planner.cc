#include "cli/versions/archive_planner.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/parse_number.h"
#include "cli/printing.h"
#include "cli/subcommands.h"
#include "cli/versions/history.h"
#include "client/error.h"
#include "rdb/codec.h"
#include "rdb/types.h"
#include "resp/decimal.h"

namespace kvorum::cli {

namespace {

using client::Expected;

struct ClusterFacts {
  std::string id;
  UnixMillis time = 0;  // by which it judges deadlines; 0 if the node does not know it
};

Expected<ClusterFacts> cluster_facts(const Expected<resp::Value>& status) {
  if (!status) return tl::unexpected(status.error());
  ClusterFacts facts;
  for (size_t i = 0; i + 1 < status->elements.size(); i += 2) {
    const std::string& name = status->elements[i].text;
    const std::string& value = status->elements[i + 1].text;
    if (name == "cluster") facts.id = value;
    if (name == "cluster_time_ms") facts.time = parse_number<UnixMillis>(value).value_or(0);
  }
  return facts;
}

client::Request writing_command(const std::string& key, const ArchivedKey& then) {
  const std::string deadline = std::to_string(then.deadline);
  if (!then.is_string) return {"RESTORE", key, deadline, then.value, "REPLACE", "ABSTTL"};
  if (then.deadline == 0) return {"SET", key, then.value};
  return {"SET", key, then.value, "PXAT", deadline};
}

bool is_due(const ArchivedKey& then, UnixMillis time) {
  return then.deadline != 0 && then.deadline <= time;
}

// RENEW is the only way to move a deadline without a change. The values must still be compared,
// because the id may be of another history.
bool may_be_renewed(const ArchivedKey& then, const ListedKey* now) {
  return now != nullptr && now->expires && then.deadline != 0 && then.is_string &&
         now->modified == then.modified;
}

// The key has another type, or has grown too large for a reply. It can still be replaced.
bool is_due_to_value(const resp::Value& error) {
  return client::classify(error.text).kind == client::ErrorKind::kWrongType ||
         error.text.starts_with("ERR the reply would take more than");
}

// Ascending. Empty unless the payload is a set of integers.
std::vector<int64_t> dumped_integers(std::string_view payload) {
  if (!payload.starts_with(static_cast<char>(rdb::Type::kSet))) return {};
  const std::optional<rdb::Value> value = rdb::decode(payload);
  if (!value) return {};
  std::vector<int64_t> integers;
  for (const std::string& member : std::get<rdb::Set>(*value).members) {
    const std::optional<int64_t> integer = resp::parse_integer(member);
    if (!integer) return {};
    integers.push_back(*integer);
  }
  std::ranges::sort(integers);
  return integers;
}

// The order in which a set of integers is dumped depends on the feature level.
bool dumps_match(std::string_view now, std::string_view then) {
  if (now.size() != then.size()) return false;
  if (now == then) return true;
  const std::vector<int64_t> integers = dumped_integers(now);
  return !integers.empty() && integers == dumped_integers(then);
}

class ArchivePlanner {
 public:
  ArchivePlanner(client::Remote& client, const PrefixRollback& rollback, ArchivedKeys archived,
                 ArchiveQuery query, ReadArchive read)
      : client_(client),
        rollback_(rollback),
        archived_(std::move(archived)),
        query_(std::move(query)),
        read_(std::move(read)) {
    for (const std::string& key : rollback.kept) archived_.erase(key);
  }

  Expected<std::optional<RollbackPlan>> operator()() {
    const Expected<ClusterFacts> cluster = cluster_facts(client_.call({"RAFT", "STATUS"}));
    if (!cluster) return tl::unexpected(cluster.error());
    const Expected<KeyListing> listing = list_keys(client_, rollback_);
    if (!listing) return tl::unexpected(listing.error());
    const Expected<LiveKeys> live = read_live_keys(client_, rollback_);
    if (!live) return tl::unexpected(live.error());
    for (const auto& [key, now] : listing->keys) {
      if (now.modified > listing->id && !live->keeps(key) && !rollback_.only_missing) {
        return std::nullopt;
      }
    }
    Expected<KeyChanges> changes = rollback_.only_missing ? missing_keys(*listing, cluster->time)
                                                          : differences(*listing, cluster->time);
    if (!changes) return tl::unexpected(changes.error());
    finisher_.use_archive([this](const std::string& key, EventId id, uint64_t revision) {
      return find_version(key, id, revision);
    });
    auto plan = finisher_.finish(client_, rollback_, *listing, *live, std::move(*changes));
    if (!plan || !*plan) return plan;
    if (const auto fits = check_sizes(**plan); !fits) return tl::unexpected(fits.error());
    return plan;
  }

 private:
  struct Comparison {
    EventId modified;  // of the key in the cluster; 0-0 if it was not listed
    bool differs = false;
  };

  Expected<KeyChanges> missing_keys(const KeyListing& listing, UnixMillis time) const {
    KeyChanges changes;
    for (const auto& [key, then] : archived_) {
      if (listing.find(key) != nullptr || is_due(then, time)) continue;
      changes[key].push_back(writing_command(key, then));
    }
    return changes;
  }

  Expected<KeyChanges> differences(const KeyListing& listing, UnixMillis time) {
    KeyChanges changes;
    std::vector<std::string> wanted;
    for (const auto& [key, now] : listing.keys) {
      if (!archived_.contains(key)) changes[key] = {client::Request{"DEL", key}};
    }
    for (const auto& [key, then] : archived_) {
      const ListedKey* now = listing.find(key);
      if (!is_due(then, time) || may_be_renewed(then, now)) {
        wanted.push_back(key);
      } else if (now != nullptr) {
        changes[key] = {client::Request{"DEL", key}};
      }
    }
    if (const auto compared = compare(wanted, listing); !compared)
      return tl::unexpected(compared.error());
    for (const std::string& key : wanted) {
      if (listing.find(key) != nullptr && !compared_.at(key).differs) continue;
      const ArchivedKey& then = archived_.at(key);
      changes[key] = {is_due(then, time) ? client::Request{"DEL", key}
                                         : writing_command(key, then)};
    }
    return changes;
  }

  // Ids cannot decide: the archive may be of another history, and consumer groups change without
  // one. If a key changes between the listing and its reading, the plan's conditions fail. A key
  // that is not listed is read too: it may exist, and the user may not see it.
  Expected<void> compare(const std::vector<std::string>& keys, const KeyListing& listing) {
    std::map<std::string, Comparison> fresh;
    std::vector<client::Request> reads;
    for (const std::string& key : keys) {
      const ArchivedKey& then = archived_.at(key);
      const ListedKey* now = listing.find(key);
      const EventId modified = now != nullptr ? now->modified : EventId{};
      const auto known = compared_.find(key);
      if (known != compared_.end() && known->second.modified == modified) continue;
      fresh[key].modified = modified;
      reads.push_back({then.is_string ? "GET" : "DUMP", key});
      if (now != nullptr && !may_be_renewed(then, now)) reads.push_back({"PEXPIRETIME", key});
    }
    const auto take = [&](size_t i, const resp::Value& reply) -> Expected<void> {
      if (reply.is_error() && !is_due_to_value(reply)) return refused_command(reads[i], reply);
      fresh[reads[i][1]].differs |= reply.is_error() || !is_as_archived(reads[i], reply);
      return {};
    };
    if (auto read = call_each(client_, reads, rollback_.patience, take); !read) return read;
    for (const auto& [key, comparison] : fresh) compared_[key] = comparison;
    return {};
  }

  // A key that has changed between the moment and its removal takes a second replay.
  std::optional<KeyElements> find_version(const std::string& key, EventId id, uint64_t revision) {
    const auto version_in = [&](const ArchivedKeys& keys) -> std::optional<KeyElements> {
      const auto found = keys.find(key);
      if (found == keys.end() || found->second.modified != id) return std::nullopt;
      return archived_elements(found->second);
    };
    if (std::optional<KeyElements> content = version_in(archived_)) return content;
    const auto [before, is_new] = before_removals_.try_emplace(revision);
    if (is_new) {
      ArchiveQuery query = query_;
      query.moment = EventId{revision - 1, 0}.to_string();
      query.prefix = finisher_.consul_prefix() + "kv/";
      client_.disconnect();  // the node may close it during a long replay
      Result<ArchivedKeys> keys = read_(query);
      if (!keys) report(keys.error().message);
      if (keys) before->second = std::move(*keys);
    }
    return version_in(before->second);
  }

  // RESTORE would refuse only during the transaction. Without permission for CONFIG, it may.
  Expected<void> check_sizes(const RollbackPlan& plan) {
    const std::string* longest = nullptr;
    uint64_t bytes = 0;
    for (const client::Request& command : plan.commands) {
      if (command[0] != "RESTORE" || archived_.at(command[1]).longest_bytes <= bytes) continue;
      longest = &command[1];
      bytes = archived_.at(command[1]).longest_bytes;
    }
    if (longest == nullptr) return {};
    const auto option = client_.call({"CONFIG", "GET", "storage.max_value_bytes"});
    if (!option && option.error().kind == client::ErrorKind::kNodeFailed)
      return tl::unexpected(option.error());
    if (!option || option->elements.size() != 2 ||
        bytes <= parse_number<uint64_t>(option->elements[1].text).value_or(bytes))
      return {};
    return own_failure(
        fmt::format("{} had an element of {} bytes: raise storage.max_value_bytes, or use --keep",
                    printable(*longest), bytes));
  }

  bool is_as_archived(const client::Request& read, const resp::Value& reply) const {
    const ArchivedKey& then = archived_.at(read[1]);
    if (read[0] == "DUMP") return !reply.is_null() && dumps_match(reply.text, then.value);
    if (read[0] == "GET") return !reply.is_null() && reply.text == then.value;
    return reply.integer == (then.deadline == 0 ? -1 : static_cast<int64_t>(then.deadline));
  }

  client::Remote& client_;
  const PrefixRollback& rollback_;
  ArchivedKeys archived_;
  ArchiveQuery query_;
  ReadArchive read_;
  std::map<uint64_t, ArchivedKeys> before_removals_;  // Consul's entries, by revision
  std::map<std::string, Comparison> compared_;  // so a further plan reads only what has changed
  PlanFinisher finisher_;
};

}  // namespace

Result<RollbackPlanner> archive_planner(client::Remote& client, const PrefixRollback& rollback,
                                        ArchiveQuery query, const ReadArchive& read) {
  const Expected<ClusterFacts> cluster =
      cluster_facts(client.call_with_retries({"RAFT", "STATUS"}, now() + rollback.patience));
  if (!cluster) return tl::unexpected(cluster.error());
  query.cluster = cluster->id;
  query.now = cluster->time;
  // The node may close a connection that is idle during a long replay.
  client.disconnect();
  Result<ArchivedKeys> archived = read(query);
  if (!archived) return tl::unexpected(archived.error());
  return RollbackPlanner(
      ArchivePlanner(client, rollback, std::move(*archived), std::move(query), read));
}

}  // namespace kvorum::cli
