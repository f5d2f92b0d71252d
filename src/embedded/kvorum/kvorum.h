// libkvorum for C++20: a replicated node inside your program. Everything here is inline and calls
// the C API, so the program may use another compiler or standard library than libkvorum.
//
// Any thread may call any const member function at any time. All callbacks of a node, and the
// coroutines that it resumes, run one at a time on a thread of their own. They may use the node and
// wait for results. Arguments are copied before a function returns.
#pragma once

#include <kvorum/kvorum_c.h>

#include <chrono>
#include <coroutine>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace kvorum {
inline namespace v1 {

// See kvorum_c.h.
enum class Code : int {
  kRefused = KVORUM_REFUSED,
  kUnavailable = KVORUM_UNAVAILABLE,
  kUncertain = KVORUM_UNCERTAIN,
  kPartial = KVORUM_PARTIAL,
  kCompacted = KVORUM_COMPACTED,
  kClosed = KVORUM_CLOSED,
};

class Error : public std::runtime_error {
 public:
  Error(Code code, const std::string& message) : std::runtime_error(message), code_(code) {}
  Code code() const { return code_; }
  bool may_have_written() const { return code_ == Code::kUncertain || code_ == Code::kPartial; }

 private:
  Code code_;
};

// A value or an Error.
template <class T = std::monostate>
class [[nodiscard]] Result {
 public:
  Result(T value) : content_(std::move(value)) {}
  Result(Error error) : content_(std::move(error)) {}

  bool ok() const { return content_.index() == 0; }
  const Error& error() const { return std::get<1>(content_); }
  // These throw the error if there is one.
  const T& value() const& {
    if (!ok()) throw Error(error());
    return std::get<0>(content_);
  }
  T value() && {
    if (!ok()) throw Error(error());
    return std::get<0>(std::move(content_));
  }

 private:
  std::variant<T, Error> content_;
};

enum class Consistency : int {
  kDefault = KVORUM_DEFAULT,  // reads.default_consistency
  kLinearizable = KVORUM_LINEARIZABLE,
  kLease = KVORUM_LEASE,
  kEventual = KVORUM_EVENTUAL,
};

// How an operation reads, and in which database it runs. `max_stale` limits eventual reads.
struct Access : kvorum_access {
  Access(Consistency level = Consistency::kDefault, uint32_t in_database = 0,
         std::chrono::milliseconds max_stale = {})
      : kvorum_access{static_cast<int32_t>(level), in_database,
                      static_cast<uint64_t>(max_stale.count())} {}
};

struct Reply {
  enum class Type : int { kNull, kInteger, kText, kArray, kError };
  Type type = Type::kNull;
  int64_t integer = 0;
  std::string text;
  std::vector<Reply> elements;
};

struct Page {
  struct Entry {
    std::string key;
    std::string type;   // as in TYPE
    std::string id;     // of its last change
    std::string value;  // empty unless it is a string
  };
  std::string id;  // a watch after this id gets exactly the changes that the page lacks
  std::vector<Entry> entries;
};

struct Transaction {
  struct Condition {
    std::string key;
    std::optional<std::string> value;  // nullopt: the key must not exist
  };
  std::vector<Condition> conditions;
  std::vector<std::vector<std::string>> commands;

  Transaction& require(std::string key, std::optional<std::string> value) {
    conditions.push_back({std::move(key), std::move(value)});
    return *this;
  }
  Transaction& add(std::vector<std::string> command) {
    commands.push_back(std::move(command));
    return *this;
  }
};

struct Event {
  std::string kind;  // "set", "del", "expired", "hset", ...
  std::string id;
  std::string key;
  std::string value;
  // The event has come without its string or element. Read the key if you need its content.
  bool lacks_value = false;
};

struct WatchOptions {
  // Replay the changes after this id; empty: watch from now on. With "state", the event "reset"
  // comes first, then the keys as they are, and then "sync".
  std::string after = {};
  uint32_t database = 0;
  bool sync = false;  // also deliver "sync" events, which follow complete transactions
};

struct Status {
  enum class State : int { kRecovering, kRunning, kStopped, kFailed };
  State state = State::kRecovering;
  std::string reason;  // why it has stopped or failed
  uint64_t node = 0;
  uint64_t leader = 0;  // 0: none is known
  uint64_t term = 0;    // has at most one leader and only grows, so it is a fencing token
  bool leads() const { return leader != 0 && leader == node; }
};

// Names from kvorum.yaml, such as "node.data_dir", or "config" for such a file.
using Options = std::map<std::string, std::string>;

// The keys from `from` up to but not including `to`, in byte order, for use in place of a pattern.
// Without `to`, the range has no end.
inline std::string key_range(std::string_view from, std::string_view to = {}) {
  std::string text = "[";
  for (const auto& [bound, end] : {std::pair(from, ','), std::pair(to, ')')}) {
    for (const char byte : bound) {
      if (byte == '\\' || byte == ',' || byte == ']') text += '\\';
      text += byte;
    }
    text += end;
  }
  return text;
}

namespace internal {

struct Free {
  void operator()(kvorum_result* result) const { kvorum_result_free(result); }
  void operator()(kvorum_watch* watch) const { kvorum_watch_free(watch); }
  void operator()(kvorum_node* node) const { kvorum_node_free(node); }
};
template <class T>
using Handle = std::unique_ptr<T, Free>;

inline kvorum_bytes bytes(std::string_view text) {
  return {text.data(), text.size()};
}

template <class Words>
std::vector<kvorum_bytes> words(const Words& command) {
  std::vector<kvorum_bytes> all;
  all.reserve(command.size());
  for (const auto& word : command) all.push_back(bytes(word));
  return all;
}

struct Source {
  const kvorum_reply* reply;
  Source operator[](size_t index) const { return {kvorum_reply_element(reply, index)}; }
  size_t size() const { return kvorum_reply_size(reply); }
  int type() const { return kvorum_reply_type(reply); }
  uint64_t number() const { return static_cast<uint64_t>(kvorum_reply_integer(reply)); }
  std::string text() const {
    const kvorum_bytes all = kvorum_reply_text(reply);
    return {all.data, all.size};
  }
};

template <class T>
void decode(Source from, std::vector<T>& to) {
  to.resize(from.size());
  for (size_t i = 0; i < to.size(); ++i) decode(from[i], to[i]);
}
template <class T>
void decode(Source from, std::optional<T>& to) {
  if (from.type() != KVORUM_NULL) decode(from, to.emplace());
}
inline void decode(Source, std::monostate&) {}
inline void decode(Source from, bool& to) {
  to = from.type() == KVORUM_TEXT || from.number() != 0;
}
inline void decode(Source from, uint64_t& to) {
  to = from.number();
}
inline void decode(Source from, std::string& to) {
  to = from.text();
}
inline void decode(Source from, Reply& to) {
  to = {static_cast<Reply::Type>(from.type()), kvorum_reply_integer(from.reply), from.text(), {}};
  decode(from, to.elements);
}
inline void decode(Source from, Page::Entry& to) {
  to = {from[0].text(), from[1].text(), from[2].text(), from[4].text()};
}
inline void decode(Source from, Page& to) {
  to.id = from[0].text();
  decode(from[1], to.entries);
}
inline void decode(Source from, Event& to) {
  to = {from[0].text(), from[1].text(), from[2].text(), from[3].text(),
        from[3].type() == KVORUM_NULL};
}
inline void decode(Source from, Status& to) {
  to = {static_cast<Status::State>(from[0].number()), from[1].text(), from[2].number(),
        from[3].number(), from[4].number()};
}

template <class T>
Result<T> wait(kvorum_result* result) {
  const int code = kvorum_wait(result, -1);
  const Source from{kvorum_result_reply(result)};
  if (code != KVORUM_OK) return Error(static_cast<Code>(code), from.text());
  T value{};
  decode(from, value);
  return value;
}

template <class T, class Function>
kvorum_callback callback(Function function) {
  return {[](void* context, kvorum_result* result) {
            (*static_cast<Function*>(context))(wait<T>(result));
          },
          [](void* context) { delete static_cast<Function*>(context); },
          new Function(std::move(function))};
}

}  // namespace internal

// An operation that has been started. Get its Result with wait(), then() or co_await. The last two
// use up the Future. If it is destroyed, the operation continues.
template <class T = std::monostate>
class [[nodiscard]] Future {
 public:
  explicit Future(kvorum_result* result) : result_(result) {}

  Result<T> wait() const { return internal::wait<T>(result_.get()); }
  // The same as wait().value().
  T value() const { return wait().value(); }
  bool ready(std::chrono::milliseconds timeout = {}) const {
    return kvorum_wait(result_.get(), timeout.count() < 0 ? 0 : timeout.count()) != KVORUM_PENDING;
  }
  // Calls `function(Result<T>)` once.
  template <class Function>
  void then(Function function) {
    kvorum_then(result_.release(), internal::callback<T>(std::move(function)));
  }

  auto operator co_await() {
    struct Awaiter {
      Future future;
      std::optional<Result<T>> result;
      bool await_ready() const { return future.ready(); }
      void await_suspend(std::coroutine_handle<> waiting) {
        future.then([this, waiting](Result<T> ended) {
          result.emplace(std::move(ended));
          waiting.resume();
        });
      }
      Result<T> await_resume() { return result ? std::move(*result) : future.wait(); }
    };
    return Awaiter{std::move(*this), std::nullopt};
  }

 private:
  internal::Handle<kvorum_result> result_;
};

// Delivers changes in order and once each, until it is destroyed or reports an error. The
// destructor waits for the callback if another thread is running it.
class Watch {
 public:
  explicit Watch(kvorum_watch* watch) : watch_(watch) {}

  // The next event, or nullopt if there was none in time.
  Result<std::optional<Event>> poll(std::chrono::milliseconds timeout) const {
    kvorum_result* next =
        kvorum_watch_poll(watch_.get(), timeout.count() < 0 ? 0 : timeout.count());
    if (next == nullptr) return std::optional<Event>();
    return Future<std::optional<Event>>(next).wait();
  }
  // Calls `function(Result<Event>)` with each event from now on.
  template <class Function>
  void each(Function function) const {
    kvorum_watch_each(watch_.get(), internal::callback<Event>(std::move(function)));
  }

 private:
  internal::Handle<kvorum_watch> watch_;
};

class Node {
 public:
  // Returns when the node has recovered its data. It opens only the ports that the options name.
  static Result<Node> open(const Options& options) {
    std::vector<kvorum_option> all;
    for (const auto& [name, value] : options) all.push_back({name.c_str(), value.c_str()});
    kvorum_node* node = nullptr;
    const Result<> opened = Future<>(kvorum_open(all.data(), all.size(), &node)).wait();
    if (!opened.ok()) return opened.error();
    return Node(node);
  }
  Node(Node&&) = default;
  // Callbacks may use this object until it is closed.
  Node& operator=(Node&& other) noexcept {
    close();
    node_ = std::move(other.node_);
    return *this;
  }
  ~Node() { close(); }
  // Finishes the writes that were started, hands over leadership, stops the node, and waits for the
  // remaining callbacks unless it is called by one. Later operations end with Code::kClosed.
  void close() const { kvorum_close(node_.get()); }

  Future<std::optional<std::string>> get(std::string_view key, Access access = {}) const {
    return Future<std::optional<std::string>>(
        kvorum_get(node_.get(), internal::bytes(key), &access));
  }
  // Without a `ttl`, the key does not expire.
  Future<> put(std::string_view key, std::string_view value, std::chrono::milliseconds ttl = {},
               Access access = {}) const {
    return Future<>(kvorum_put(node_.get(), internal::bytes(key), internal::bytes(value),
                               ttl.count(), &access));
  }
  // Whether the key existed.
  Future<bool> remove(std::string_view key, Access access = {}) const {
    return Future<bool>(kvorum_remove(node_.get(), internal::bytes(key), &access));
  }
  // Removes all keys of a pattern or key_range() atomically, and returns their number.
  Future<uint64_t> remove_all(std::string_view pattern, Access access = {}) const {
    const kvorum_bytes words[] = {internal::bytes("delall"), internal::bytes(pattern)};
    return Future<uint64_t>(kvorum_execute(node_.get(), {words, 2}, &access));
  }
  // Whether the key had the expected value, and so was set. nullopt: it must not exist.
  Future<bool> compare_and_set(std::string_view key, std::optional<std::string_view> expected,
                               std::string_view value, std::chrono::milliseconds ttl = {},
                               Access access = {}) const {
    const kvorum_bytes old = internal::bytes(expected.value_or(""));
    return Future<bool>(kvorum_compare_and_set(node_.get(),
                                               {internal::bytes(key), expected ? &old : nullptr},
                                               internal::bytes(value), ttl.count(), &access));
  }
  // Up to `limit` keys of a pattern or key_range(), in byte order. For the next page, pass the last
  // key as `after`.
  Future<Page> scan(std::string_view pattern, uint32_t limit,
                    std::optional<std::string_view> after = {}, Access access = {}) const {
    const kvorum_bytes last = internal::bytes(after.value_or(""));
    return Future<Page>(kvorum_scan(node_.get(), internal::bytes(pattern), after ? &last : nullptr,
                                    limit, &access));
  }
  // The replies of the commands, or nullopt if a condition does not hold. As in MULTI, a command
  // that replies with an error does not stop the others.
  Future<std::optional<std::vector<Reply>>> transact(const Transaction& transaction,
                                                     Access access = {}) const {
    std::vector<kvorum_bytes> values(transaction.conditions.size());
    std::vector<kvorum_condition> conditions;
    for (const auto& [key, value] : transaction.conditions) {
      kvorum_bytes& expected = values[conditions.size()];
      if (value) expected = internal::bytes(*value);
      conditions.push_back({internal::bytes(key), value ? &expected : nullptr});
    }
    std::vector<std::vector<kvorum_bytes>> words;
    for (const auto& command : transaction.commands) words.push_back(internal::words(command));
    std::vector<kvorum_command> commands;
    for (const auto& command : words) commands.push_back({command.data(), command.size()});
    return Future<std::optional<std::vector<Reply>>>(
        kvorum_transact(node_.get(), conditions.data(), conditions.size(), commands.data(),
                        commands.size(), &access));
  }
  // Any command except those that change a connection, such as SELECT.
  Future<Reply> execute(std::initializer_list<std::string_view> command, Access access = {}) const {
    return execute_words(internal::words(command), access);
  }
  Future<Reply> execute(std::span<const std::string> command, Access access = {}) const {
    return execute_words(internal::words(command), access);
  }

  // `pattern` is a key, a pattern as in KEYS, or a key_range().
  Result<Watch> watch(std::string_view pattern, const WatchOptions& options = {}) const {
    kvorum_watch* made = nullptr;
    const uint32_t flags = options.sync ? uint32_t{KVORUM_WATCH_SYNC} : 0;
    const Result<> opened =
        Future<>(kvorum_watch_open(node_.get(), internal::bytes(pattern),
                                   internal::bytes(options.after), options.database, flags, &made))
            .wait();
    if (!opened.ok()) return opened.error();
    return Watch(made);
  }

  Status status() const { return Future<Status>(kvorum_status(node_.get())).value(); }
  // Calls `function(const Status&)` now, and whenever the state, the leader or the term changes.
  template <class Function>
  void on_status(Function function) const {
    kvorum_on_status(
        node_.get(),
        internal::callback<Status>([tell = std::move(function)](const Result<Status>& now) mutable {
          tell(now.value());
        }));
  }
  // The term, if this node leads and its lease rules out another leader right now.
  std::optional<uint64_t> leading_term() const {
    const uint64_t term = kvorum_leading_term(node_.get());
    return term == 0 ? std::nullopt : std::optional(term);
  }

 private:
  explicit Node(kvorum_node* node) : node_(node) {}
  Future<Reply> execute_words(const std::vector<kvorum_bytes>& words, const Access& access) const {
    return Future<Reply>(kvorum_execute(node_.get(), {words.data(), words.size()}, &access));
  }

  internal::Handle<kvorum_node> node_;
};

}  // namespace v1
}  // namespace kvorum
