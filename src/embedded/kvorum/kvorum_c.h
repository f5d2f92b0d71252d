// The C API of libkvorum, which is also its ABI: later versions of libkvorum.so.1 only add
// functions and constants. C++ programs use kvorum/kvorum.h, which is built on this header.
//
// Any thread may call any function at any time, except that a handle must not be in use when it is
// freed. Arguments are copied before a function returns. Functions that return a kvorum_result
// never return NULL unless they say so, and the caller frees the result. All callbacks of a node
// run one at a time, on a thread of their own. They may call any function and wait for results.
#pragma once

// NOLINTBEGIN(modernize-use-using)
#include <stddef.h>
#include <stdint.h>

#define KVORUM_API __attribute__((visibility("default")))

#ifdef __cplusplus
extern "C" {
#endif

// Basic types

// A node that runs inside this process. Create it with kvorum_open, and free it with
// kvorum_node_free.
typedef struct kvorum_node kvorum_node;

// A subscription to the changes of keys. Create it with kvorum_watch_open, and free it with
// kvorum_watch_free.
typedef struct kvorum_watch kvorum_watch;

// The outcome of an operation that may still be running. Free it with kvorum_result_free, or pass
// it to kvorum_then.
typedef struct kvorum_result kvorum_result;

// The value that an operation returns. A reply belongs to its result, and is valid until the result
// is freed.
typedef struct kvorum_reply kvorum_reply;

// A string of `size` arbitrary bytes. It needs no terminating zero.
typedef struct kvorum_bytes {
  const char* data;
  size_t size;
} kvorum_bytes;

// Results

// The codes that kvorum_wait returns.
enum {
  KVORUM_OK = 0,
  KVORUM_PENDING = 1,      // the operation is still running
  KVORUM_REFUSED = 2,      // the request is wrong; nothing was written
  KVORUM_UNAVAILABLE = 3,  // no leader, overload or a full disk; nothing was written, try again
  KVORUM_UNCERTAIN = 4,    // the write may have happened, or may still happen
  KVORUM_PARTIAL = 5,      // a script or MIGRATE failed; what it wrote before may remain
  KVORUM_COMPACTED = 6,    // the changes that a watch needs were deleted; read the keys again
  KVORUM_CLOSED = 7        // the node was closed or has failed; nothing was written
};

// A function that receives results, with its context. `call` must neither free the result nor use
// it after returning. `release` may be NULL. Otherwise it is called once, when `context` is no
// longer needed.
typedef struct kvorum_callback {
  void (*call)(void* context, kvorum_result* borrowed);
  void (*release)(void* context);
  void* context;
} kvorum_callback;

// Waits until the operation has finished, and returns its code. Returns KVORUM_PENDING if the
// timeout passes first. A negative timeout waits indefinitely.
KVORUM_API int kvorum_wait(kvorum_result* result, int64_t timeout_ms);

// Calls the callback once, when the operation has finished. Takes ownership of the result, and
// frees it afterwards.
KVORUM_API void kvorum_then(kvorum_result* result, kvorum_callback callback);

// Waits until the operation has finished, and returns its reply. After an error, the reply's text
// is the error message.
KVORUM_API const kvorum_reply* kvorum_result_reply(kvorum_result* result);

// Frees a result and its reply. An unfinished operation continues.
KVORUM_API void kvorum_result_free(kvorum_result* result);

// Replies

// The types that kvorum_reply_type returns.
enum { KVORUM_NULL = 0, KVORUM_INTEGER = 1, KVORUM_TEXT = 2, KVORUM_ARRAY = 3, KVORUM_ERROR = 4 };

// Returns the type of a reply. A null pointer has the type KVORUM_NULL.
KVORUM_API int kvorum_reply_type(const kvorum_reply* reply);

// Returns the value of an integer reply, or 0 for other types.
KVORUM_API int64_t kvorum_reply_integer(const kvorum_reply* reply);

// Returns the bytes of a text or error reply, or an empty string for other types. A zero byte
// follows the string, and `size` does not count it.
KVORUM_API kvorum_bytes kvorum_reply_text(const kvorum_reply* reply);

// Returns the number of elements of an array reply, or 0 for other types.
KVORUM_API size_t kvorum_reply_size(const kvorum_reply* reply);

// Returns an element of an array reply, counted from 0, or NULL if there is no such element.
KVORUM_API const kvorum_reply* kvorum_reply_element(const kvorum_reply* reply, size_t index);

// Nodes

// The states of a node, as kvorum_status reports them.
enum { KVORUM_RECOVERING = 0, KVORUM_RUNNING = 1, KVORUM_STOPPED = 2, KVORUM_FAILED = 3 };

// One option of a node. `name` is a name from kvorum.yaml, such as node.data_dir. With the name
// `config`, the value is the path of a configuration file.
typedef struct kvorum_option {
  const char* name;
  const char* value;
} kvorum_option;

// Returns the library's version as a static string.
KVORUM_API const char* kvorum_version(void);

// Starts a node with `count` options, and stores its handle in `*node`. The option node.data_dir is
// required. Returns when the node has recovered its data. After an error, `*node` is NULL.
KVORUM_API kvorum_result* kvorum_open(const kvorum_option* options, size_t count,
                                      kvorum_node** node);

// Finishes the writes that were started, hands over leadership, and stops the node. Then waits for
// the remaining callbacks, unless a callback is the caller. Later operations fail with
// KVORUM_CLOSED.
KVORUM_API void kvorum_close(kvorum_node* node);

// Closes the node, and frees its handle. The node's results and watches remain valid until you free
// them.
KVORUM_API void kvorum_node_free(kvorum_node* node);

// Reports the node's status. Reply: `[state, reason, node id, leader id, term]`. The reason says
// why the node has stopped or failed. The leader id is 0 if no leader is known.
KVORUM_API kvorum_result* kvorum_status(kvorum_node* node);

// Calls the callback with the reply of kvorum_status: once now, and then whenever the status
// changes. Replaces the previous callback.
KVORUM_API void kvorum_on_status(kvorum_node* node, kvorum_callback callback);

// Returns the current term if this node is the leader and its lease rules out another leader right
// now. Otherwise returns 0. Terms only grow, so you can use the term as a fencing token.
KVORUM_API uint64_t kvorum_leading_term(kvorum_node* node);

// Operations
//
// Each of these functions starts an operation and returns its result, which you can wait for.

// The consistency levels of reads. KVORUM_DEFAULT follows the option reads.default_consistency.
enum { KVORUM_DEFAULT = 0, KVORUM_LINEARIZABLE = 1, KVORUM_LEASE = 2, KVORUM_EVENTUAL = 3 };

// The consistency level and the database of an operation. Pass NULL for the default level and
// database 0.
typedef struct kvorum_access {
  int32_t consistency;
  uint32_t database;
  uint64_t max_stale_ms;  // for KVORUM_EVENTUAL; 0: no limit
} kvorum_access;

// A Redis command as `count` words: its name, followed by its arguments.
typedef struct kvorum_command {
  const kvorum_bytes* words;
  size_t count;
} kvorum_command;

// A condition that holds if `key` has exactly this value.
typedef struct kvorum_condition {
  kvorum_bytes key;
  const kvorum_bytes* value;  // NULL: the key must not exist
} kvorum_condition;

// Reads a string. Reply: the value, or null if the key does not exist.
KVORUM_API kvorum_result* kvorum_get(kvorum_node* node, kvorum_bytes key,
                                     const kvorum_access* access);

// Sets a key to a string that expires after `ttl_ms` milliseconds. If `ttl_ms` is 0, the key does
// not expire. Reply: `OK`.
KVORUM_API kvorum_result* kvorum_put(kvorum_node* node, kvorum_bytes key, kvorum_bytes value,
                                     int64_t ttl_ms, const kvorum_access* access);

// Deletes a key. Reply: 1 if the key existed, otherwise 0.
KVORUM_API kvorum_result* kvorum_remove(kvorum_node* node, kvorum_bytes key,
                                        const kvorum_access* access);

// Sets the condition's key like kvorum_put, but only if the condition holds. The check and the
// write are atomic. Reply: `OK`, or null if the condition does not hold.
KVORUM_API kvorum_result* kvorum_compare_and_set(kvorum_node* node, kvorum_condition condition,
                                                 kvorum_bytes value, int64_t ttl_ms,
                                                 const kvorum_access* access);

// Lists up to `limit` keys that match a glob pattern, in byte order. Pass NULL as `after` for the
// first page, and the last key of a page for the next page.
//
// Reply: `[id of the newest change, [[key, type, id, milliseconds to live or -1, value], ...]]`.
//
// In place of a pattern, `[from,to)` selects a range of keys. Without `to`, the range has no end.
// Put a backslash before each backslash, comma and `]` in the two keys. To delete the keys of a
// pattern or range, pass the command DELALL to kvorum_execute.
KVORUM_API kvorum_result* kvorum_scan(kvorum_node* node, kvorum_bytes pattern,
                                      const kvorum_bytes* after, uint32_t limit,
                                      const kvorum_access* access);

// Runs the commands atomically if all conditions hold. As in MULTI, a command that fails does not
// stop the others. Reply: an array of their replies, or null if a condition does not hold.
KVORUM_API kvorum_result* kvorum_transact(kvorum_node* node, const kvorum_condition* conditions,
                                          size_t condition_count, const kvorum_command* commands,
                                          size_t command_count, const kvorum_access* access);

// Runs any command, except those that change a connection, such as SELECT. The reply has the same
// structure as in RESP2.
KVORUM_API kvorum_result* kvorum_execute(kvorum_node* node, kvorum_command command,
                                         const kvorum_access* access);

// Watches
//
// A watch delivers each change as a result with the reply `[kind, id, key, value]`. A result with
// an error ends the watch.

// The flag for kvorum_watch_open that adds events of the kind `sync`. Such an event means that the
// watch has delivered every change up to the event's id.
enum { KVORUM_WATCH_SYNC = 1 };

// Watches the keys of a pattern or range, and stores the handle in `*watch`. The watch starts after
// the event id `after`, or now if `after` is empty. If `after` is "state", the watch starts with
// the event `reset`, the keys as they are, and `sync`, and repeats these whenever it has missed
// changes. `flags` is 0 or KVORUM_WATCH_SYNC. After an error, `*watch` is NULL.
KVORUM_API kvorum_result* kvorum_watch_open(kvorum_node* node, kvorum_bytes pattern,
                                            kvorum_bytes after, uint32_t database, uint32_t flags,
                                            kvorum_watch** watch);

// Returns the next event, or NULL if the timeout passes first. A negative timeout waits
// indefinitely. The event's value is null if the event has come without its string or element.
KVORUM_API kvorum_result* kvorum_watch_poll(kvorum_watch* watch, int64_t timeout_ms);

// Calls the callback with each event from now on. Replaces the previous callback.
KVORUM_API void kvorum_watch_each(kvorum_watch* watch, kvorum_callback callback);

// Ends a watch, and frees its handle. Waits for the watch's callback if another thread is running
// it. The callback is not called afterwards.
KVORUM_API void kvorum_watch_free(kvorum_watch* watch);

#ifdef __cplusplus
}
#endif
// NOLINTEND(modernize-use-using)
