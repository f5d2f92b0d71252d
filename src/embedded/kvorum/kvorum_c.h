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

typedef struct kvorum_node kvorum_node;
typedef struct kvorum_watch kvorum_watch;
typedef struct kvorum_result kvorum_result;  // of an operation that may still be running
typedef struct kvorum_reply kvorum_reply;    // owned by its result

typedef struct kvorum_bytes {
  const char* data;
  size_t size;
} kvorum_bytes;

// Results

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

// `release`, which may be NULL, is called once when `context` is no longer needed.
typedef struct kvorum_callback {
  void (*call)(void* context, kvorum_result* borrowed);
  void (*release)(void* context);
  void* context;
} kvorum_callback;

// Returns one of the codes above. A negative timeout means none.
KVORUM_API int kvorum_wait(kvorum_result* result, int64_t timeout_ms);
// Calls back once, when the operation has ended. Takes over the result, and frees it afterwards.
KVORUM_API void kvorum_then(kvorum_result* result, kvorum_callback callback);
// Waits for the reply. After an error, its text is the message.
KVORUM_API const kvorum_reply* kvorum_result_reply(kvorum_result* result);
// The operation continues if it has not ended.
KVORUM_API void kvorum_result_free(kvorum_result* result);

enum { KVORUM_NULL = 0, KVORUM_INTEGER = 1, KVORUM_TEXT = 2, KVORUM_ARRAY = 3, KVORUM_ERROR = 4 };

// These return zero, an empty text or NULL if the reply has no such part. A zero byte follows
// texts.
KVORUM_API int kvorum_reply_type(const kvorum_reply* reply);
KVORUM_API int64_t kvorum_reply_integer(const kvorum_reply* reply);
KVORUM_API kvorum_bytes kvorum_reply_text(const kvorum_reply* reply);
KVORUM_API size_t kvorum_reply_size(const kvorum_reply* reply);
KVORUM_API const kvorum_reply* kvorum_reply_element(const kvorum_reply* reply, size_t index);

// Nodes

// A name from kvorum.yaml, such as "node.data_dir", or "config" for such a file.
typedef struct kvorum_option {
  const char* name;
  const char* value;
} kvorum_option;

KVORUM_API const char* kvorum_version(void);
// Returns when the node has recovered its data. After an error, `*node` is NULL.
KVORUM_API kvorum_result* kvorum_open(const kvorum_option* options, size_t count,
                                      kvorum_node** node);
// Finishes the writes that were started, hands over leadership, stops the node, and waits for the
// remaining callbacks unless it is called by one. Later operations end with KVORUM_CLOSED.
KVORUM_API void kvorum_close(kvorum_node* node);
// Closes the node first. Its results and watches remain valid.
KVORUM_API void kvorum_node_free(kvorum_node* node);

enum { KVORUM_RECOVERING = 0, KVORUM_RUNNING = 1, KVORUM_STOPPED = 2, KVORUM_FAILED = 3 };

// Reply: [state, reason, this node's id, the leader's id or 0, term].
KVORUM_API kvorum_result* kvorum_status(kvorum_node* node);
// Calls back with the status now, and whenever it changes. Replaces the previous callback.
KVORUM_API void kvorum_on_status(kvorum_node* node, kvorum_callback callback);
// The term if this node leads and its lease rules out another leader right now; otherwise 0.
KVORUM_API uint64_t kvorum_leading_term(kvorum_node* node);

// Operations. In place of a pattern, "[from,to)" selects a range of keys in byte order. Without
// `to`, it has no end. Put a backslash before each backslash, comma and "]" in the two keys. The
// command DELALL removes the keys of a pattern or range.

enum { KVORUM_DEFAULT = 0, KVORUM_LINEARIZABLE = 1, KVORUM_LEASE = 2, KVORUM_EVENTUAL = 3 };

// NULL means all zeros.
typedef struct kvorum_access {
  int32_t consistency;
  uint32_t database;
  uint64_t max_stale_ms;  // for KVORUM_EVENTUAL; 0: no limit
} kvorum_access;

typedef struct kvorum_command {
  const kvorum_bytes* words;
  size_t count;
} kvorum_command;

typedef struct kvorum_condition {
  kvorum_bytes key;
  const kvorum_bytes* value;  // NULL: the key must not exist
} kvorum_condition;

// Reply: the value, or null.
KVORUM_API kvorum_result* kvorum_get(kvorum_node* node, kvorum_bytes key,
                                     const kvorum_access* access);
// With `ttl_ms` 0, the key does not expire.
KVORUM_API kvorum_result* kvorum_put(kvorum_node* node, kvorum_bytes key, kvorum_bytes value,
                                     int64_t ttl_ms, const kvorum_access* access);
// Reply: 1 if the key existed, otherwise 0.
KVORUM_API kvorum_result* kvorum_remove(kvorum_node* node, kvorum_bytes key,
                                        const kvorum_access* access);
// Reply: "OK", or null if the condition does not hold.
KVORUM_API kvorum_result* kvorum_compare_and_set(kvorum_node* node, kvorum_condition condition,
                                                 kvorum_bytes value, int64_t ttl_ms,
                                                 const kvorum_access* access);
// Up to `limit` keys that match, in byte order, after the key `after` unless that is NULL.
// Reply: [id of the newest change, [[key, type, id, milliseconds to live or -1, value], ...]].
KVORUM_API kvorum_result* kvorum_scan(kvorum_node* node, kvorum_bytes pattern,
                                      const kvorum_bytes* after, uint32_t limit,
                                      const kvorum_access* access);
// Runs all commands atomically. Reply: their replies, or null if a condition does not hold.
KVORUM_API kvorum_result* kvorum_transact(kvorum_node* node, const kvorum_condition* conditions,
                                          size_t condition_count, const kvorum_command* commands,
                                          size_t command_count, const kvorum_access* access);
// Any command except those that change a connection, such as SELECT. The reply is that of RESP2.
KVORUM_API kvorum_result* kvorum_execute(kvorum_node* node, kvorum_command command,
                                         const kvorum_access* access);

// Watches. An event is the reply [kind, id, key, value]. An error ends the watch.

enum { KVORUM_WATCH_SYNC = 1 };  // also deliver events of the kind "sync"

// Watches the changes after the id `after`, or from now on if that is empty. After an error,
// `*watch` is NULL.
KVORUM_API kvorum_result* kvorum_watch_open(kvorum_node* node, kvorum_bytes pattern,
                                            kvorum_bytes after, uint32_t database, uint32_t flags,
                                            kvorum_watch** watch);
// The next event, or NULL if there was none in time. A negative timeout means none.
KVORUM_API kvorum_result* kvorum_watch_poll(kvorum_watch* watch, int64_t timeout_ms);
// Calls back with each event from now on. Replaces the previous callback.
KVORUM_API void kvorum_watch_each(kvorum_watch* watch, kvorum_callback callback);
// Waits for the watch's callback if another thread is running it. It is not called afterwards.
KVORUM_API void kvorum_watch_free(kvorum_watch* watch);

#ifdef __cplusplus
}
#endif
// NOLINTEND(modernize-use-using)
