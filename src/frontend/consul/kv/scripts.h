// The Lua scripts that change KV entries and sessions. Each takes consul.prefix as its first
// argument, and changes nothing unless its user may make all of its changes. Any thread.
// The keys after that prefix:
//   "kv/" name     an entry (entry.h). Its field "session" alone says who holds its lock
//   "session/" id  the record of a session (session.h)
//   "lease/" id    if the session has a TTL: its lease_ms, which is also the key's time to live
//   "held/" id     a set with at least the names of the entries that the session holds
//   "delay/" name  exists during the entry's lock delay
#pragma once

#include "client/login_link.h"

namespace kvorum::consul {

// arguments = prefix {verb name value flags index session}
// reply     = [[{[position of the operation, message, 1 if only its condition has failed]}],
//              the results in the format of FETCHALL WITHCREATED]
const client::Script& kv_transaction_script();
// The same for a single `set` without flags. The reply may lack the results.
const client::Script& plain_put_script();
// arguments = prefix id record lease_ms
const client::Script& create_session_script();
// arguments = prefix id ("always" | "if-lapsed"). A session has lapsed if it lacks its record or
// its lease.
const client::Script& end_session_script();

}  // namespace kvorum::consul
