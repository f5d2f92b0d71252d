// What a node answers to the questions of Queries. The answers of loops and members are simply
// joined. An unknown question gets an empty answer.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "server/client/cluster/cluster_parts.h"
#include "server/client/scheduler/scheduler.h"

namespace kvorum::server {

class ClientFilter;
struct Session;

using QueryWords = std::vector<std::string>;
using QueryDone = std::function<void(QueryWords answers)>;

// The first words of questions, with their other words and their answers. Flags are "0" or "1".
namespace query {
inline constexpr const char* kChannels = "channels";        // shard pattern -> channel*
inline constexpr const char* kSubscribers = "subscribers";  // shard channel* -> (channel count)*
inline constexpr const char* kPatterns = "patterns";        // -> pattern*
inline constexpr const char* kClients = "clients";          // filter -> (id line)*
inline constexpr const char* kClientsById = "ids";          // id* -> (id line)*
inline constexpr const char* kKill = "kill";                // filter -> id*
inline constexpr const char* kUnblock = "unblock";          // id error -> id?
inline constexpr const char* kRedirect = "redirect";        // id relay -> (node slot)?
inline constexpr const char* kRun = "run";                  // -> NodeIdentity::run
// index -> nothing, once that entry has taken effect. kOptionSet says that it was a CONFIG SET.
inline constexpr const char* kApplied = "applied";
inline constexpr const char* kOptionSet = "option";
}  // namespace query

// Calls `done` on this loop, perhaps before it returns. The last two questions are for loop 0.
void answer_query(ClusterParts& loop, const QueryWords& question, QueryDone done);

// CLIENT KILL for this loop. Returns the ids of the clients.
QueryWords kill_clients(ClusterParts& loop, const ClientFilter& filter, uint64_t spared_id = 0);
// CLIENT UNBLOCK for this loop. False if it has no such client in a blocked command.
bool unblock(ClusterParts& loop, uint64_t session_id, Cancel why);

// False while the session is provisional, and on ports without data.
bool may_reach_other_nodes(const Session& session);

}  // namespace kvorum::server
