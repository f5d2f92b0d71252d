#include "cli/versions/archive_planner.h"

#include <set>
#include <utility>

#include "base/parse_number.h"
#include "client/event.h"

namespace kvorum::cli {

namespace {

using client::Expected;

Status ask_cluster_and_time(client::Remote& client, Millis patience, ArchiveQuery& query) {
  const auto status = client.call_with_retries({"RAFT", "STATUS"}, now() + patience);
  if (!status) return tl::unexpected(status.error());
  for (size_t i = 0; i + 1 < status->elements.size(); i += 2) {
    if (status->elements[i].text == "cluster") query.cluster = status->elements[i + 1].text;
  }
  const auto time = client.call_with_retries({"TIME"}, now() + patience);
  if (!time) return tl::unexpected(time.error());
  const std::optional<uint64_t> seconds =
      time->elements.empty() ? std::nullopt : parse_number<uint64_t>(time->elements[0].text);
  if (!seconds || query.cluster.empty()) return fail("the node did not name its cluster and time");
  query.now = *seconds * 1000;
  return ok();
}

client::Request writing_command(const std::string& key, const ArchivedKey& then) {
  const std::string deadline = std::to_string(then.deadline);
  if (!then.is_string) return {"RESTORE", key, deadline, then.value, "REPLACE", "ABSTTL"};
  if (then.deadline == 0) return {"SET", key, then.value};
  return {"SET", key, then.value, "PXAT", deadline};
}

class ArchivePlanner {
 public:
  ArchivePlanner(client::Remote& client, const PrefixRollback& rollback, ArchivedKeys archived)
      : client_(client),
        rollback_(rollback),
        pattern_(client::prefix_pattern(rollback.prefix)),
        archived_(std::move(archived)) {
    for (const std::string& key : rollback.kept) archived_.erase(key);
  }

  Expected<std::optional<RollbackPlan>> operator()() const {
    const Expected<KeyListing> listing = list_keys(client_, pattern_);
    if (!listing) return tl::unexpected(listing.error());
    if (listing->newest > listing->id) return std::nullopt;
    Expected<std::set<std::string>> changed = changed_keys(*listing);
    if (!changed) return tl::unexpected(changed.error());
    RollbackPlan plan(pattern_, *listing);
    plan.keys = changed->size();
    for (const std::string& key : *changed) {
      const auto then = archived_.find(key);
      plan.commands.push_back(then == archived_.end() ? client::Request{"DEL", key}
                                                      : writing_command(key, then->second));
    }
    return plan;
  }

 private:
  // If a key changes between the listing and its reading, the plan's condition fails. A key that is
  // not listed is read too: it may exist, and the user may not see it.
  Expected<std::set<std::string>> changed_keys(const KeyListing& listing) const {
    std::set<std::string> changed;
    for (const auto& [key, now] : listing.keys) {
      if (!archived_.contains(key) && !rollback_.keeps(key)) changed.insert(key);
    }
    std::vector<client::Request> reads;
    for (const auto& [key, then] : archived_) {
      const ListedKey* now = listing.find(key);
      if (now != nullptr && now->modified == then.modified) continue;
      if (now == nullptr) changed.insert(key);
      reads.push_back({then.is_string ? "GET" : "DUMP", key});
      if (now != nullptr) reads.push_back({"PEXPIRETIME", key});
    }
    const Expected<void> compared = call_each(
        client_, reads, rollback_.patience,
        [&](size_t i, const resp::Value& reply) -> Expected<void> {
          const bool has_other_type = reply.is_error() && reply.text.starts_with("WRONGTYPE");
          if (reply.is_error() && !has_other_type) return refused_command(reads[i], reply);
          if (has_other_type || !is_as_archived(reads[i], reply)) changed.insert(reads[i][1]);
          return {};
        });
    if (!compared) return tl::unexpected(compared.error());
    return changed;
  }

  bool is_as_archived(const client::Request& read, const resp::Value& reply) const {
    const ArchivedKey& then = archived_.at(read[1]);
    if (read[0] != "PEXPIRETIME") return !reply.is_null() && reply.text == then.value;
    return reply.integer == (then.deadline == 0 ? -1 : static_cast<int64_t>(then.deadline));
  }

  client::Remote& client_;
  const PrefixRollback& rollback_;
  std::string pattern_;
  ArchivedKeys archived_;
};

}  // namespace

Result<RollbackPlanner> archive_planner(client::Remote& client, const PrefixRollback& rollback,
                                        ArchiveQuery query, const ReadArchive& read) {
  if (Status asked = ask_cluster_and_time(client, rollback.patience, query); !asked) {
    return tl::unexpected(asked.error());
  }
  // The node may close a connection that is idle during a long replay.
  client.disconnect();
  Result<ArchivedKeys> archived = read(query);
  if (!archived) return tl::unexpected(archived.error());
  return RollbackPlanner(ArchivePlanner(client, rollback, std::move(*archived)));
}

}  // namespace kvorum::cli
