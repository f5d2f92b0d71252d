// The part of the C API for nodes, operations and watches.

#include <kvorum/kvorum_c.h>
#include <pthread.h>

#include <atomic>
#include <utility>

#include "embedded/handles.h"
#include "embedded/instance.h"

namespace kvorum::embedded {

uint32_t process_generation() {
  static std::atomic<uint32_t> forks{0};
  [[maybe_unused]] static const int kRegistered =
      pthread_atfork(nullptr, nullptr, [] { forks.fetch_add(1); });
  return forks.load(std::memory_order_relaxed);
}

}  // namespace kvorum::embedded

struct kvorum_node {
  std::shared_ptr<kvorum::embedded::Instance> instance;
  uint32_t generation = kvorum::embedded::process_generation();
};

struct kvorum_watch {
  std::shared_ptr<kvorum::embedded::Watch> watch;
  uint32_t generation = kvorum::embedded::process_generation();
};

namespace kvorum::embedded {

namespace {

using Words = std::vector<std::string_view>;

template <class Handle>
bool usable(const Handle* handle) {
  return handle != nullptr && handle->generation == process_generation();
}

Outcome unusable() {
  return failure(KVORUM_CLOSED, "the handle is null, or belongs to the parent of this process");
}

kvorum_result* refuse_null_output() {
  return hand_out(failure(KVORUM_REFUSED, "the pointer that receives the handle is null"));
}

std::string_view view(kvorum_bytes bytes) {
  return bytes.data != nullptr ? std::string_view(bytes.data, bytes.size) : "";
}

Words words_of(kvorum_command command) {
  Words words;
  words.reserve(command.count);
  for (const kvorum_bytes& word : std::span(command.words, command.count))
    words.push_back(view(word));
  return words;
}

kvorum_access or_default(const kvorum_access* access) {
  return access != nullptr ? *access : kvorum_access{};
}

// Calls `start(Operations&, Done)` if the node is running.
template <class Start>
kvorum_result* start_operation(kvorum_node* node, const Start& start) {
  return guarded([&] {
    if (!usable(node)) return hand_out(unusable());
    Instance& instance = *node->instance;
    auto result = std::make_shared<kvorum_result>();
    const bool started = instance.use([&](Operations& operations) {
      start(operations, [result](Outcome outcome) { result->fulfil(std::move(outcome)); });
    });
    if (!started) result->fulfil(instance.why_not_running());
    return hand_out(std::move(result), instance.callbacks());
  });
}

kvorum_result* start_command(kvorum_node* node, const Words& words, const kvorum_access* access) {
  return start_operation(node, [&](Operations& operations, Done done) {
    operations.execute(words, or_default(access), std::move(done));
  });
}

kvorum_result* start_set(kvorum_node* node, Words words, int64_t ttl_ms,
                         const kvorum_access* access) {
  const std::string ttl = std::to_string(ttl_ms);
  if (ttl_ms != 0) words.insert(words.end(), {"px", ttl});
  return start_command(node, words, access);
}

// Calls `listen(listener)`. If that is not possible, the callback is told why.
template <class Listen>
void start_listening(bool possible, kvorum_callback callback, const Listen& listen) {
  std::function<void(Outcome)> listener;
  try {
    listener = listener_of(callback);
    possible ? listen(listener) : listener(unusable());
  } catch (const std::bad_alloc&) {
    if (listener && callback.call != nullptr) callback.call(callback.context, out_of_resources());
  }
}

Outcome start_watch(Instance& instance, const std::shared_ptr<Watch>& watch, uint32_t database) {
  Outcome outcome;
  const bool running = instance.use([&](Operations& operations) {
    const auto admitted = operations.admit({KVORUM_EVENTUAL, database, 0});
    if (admitted) return instance.watches().add(watch);
    outcome = admitted.error();
  });
  if (!running) return instance.why_not_running();
  return outcome.ok() ? watch->wait_for_start() : outcome;
}

}  // namespace

// Inside a namespace, GCC ignores the visibility that the header declares.
#pragma GCC visibility push(default)
extern "C" {

// Nodes

const char* kvorum_version() {
  return KVORUM_VERSION;
}

kvorum_result* kvorum_open(const kvorum_option* options, size_t count, kvorum_node** node) {
  if (node == nullptr) return guarded(refuse_null_output);
  *node = nullptr;
  return guarded([&] {
    auto handle = std::make_unique<kvorum_node>();
    auto opened = std::make_shared<kvorum_result>(Outcome());
    auto instance = configure({options, count}).and_then(Instance::open);
    if (!instance) return hand_out(failure(KVORUM_REFUSED, instance.error().message));
    handle->instance = std::move(*instance);
    *node = handle.release();
    return hand_out(std::move(opened), nullptr);
  });
}

void kvorum_close(kvorum_node* node) {
  if (usable(node)) node->instance->close();
}

void kvorum_node_free(kvorum_node* node) {
  kvorum_close(node);
  if (usable(node)) delete node;
}

kvorum_result* kvorum_status(kvorum_node* node) {
  return guarded([&] { return hand_out(usable(node) ? node->instance->status() : unusable()); });
}

void kvorum_on_status(kvorum_node* node, kvorum_callback callback) {
  start_listening(usable(node), callback,
                  [node](const auto& listener) { node->instance->on_status(listener); });
}

uint64_t kvorum_leading_term(kvorum_node* node) {
  uint64_t term = 0;
  const auto ask = [&term](Operations& operations) { term = operations.leading_term(); };
  return usable(node) && node->instance->use(ask) ? term : 0;
}

// Operations

kvorum_result* kvorum_get(kvorum_node* node, kvorum_bytes key, const kvorum_access* access) {
  return guarded([&] {
    std::optional<Outcome> outcome;
    const auto read = [&](Operations& operations) {
      outcome = operations.try_get(view(key), or_default(access));
    };
    if (usable(node) && node->instance->use(read) && outcome)
      return hand_out(std::move(*outcome), node->instance->callbacks());
    return start_command(node, {"get", view(key)}, access);
  });
}

kvorum_result* kvorum_put(kvorum_node* node, kvorum_bytes key, kvorum_bytes value, int64_t ttl_ms,
                          const kvorum_access* access) {
  return guarded([&] { return start_set(node, {"set", view(key), view(value)}, ttl_ms, access); });
}

kvorum_result* kvorum_remove(kvorum_node* node, kvorum_bytes key, const kvorum_access* access) {
  return guarded([&] { return start_command(node, {"del", view(key)}, access); });
}

kvorum_result* kvorum_compare_and_set(kvorum_node* node, kvorum_condition condition,
                                      kvorum_bytes value, int64_t ttl_ms,
                                      const kvorum_access* access) {
  return guarded([&] {
    Words words{"set", view(condition.key), view(value),
                condition.value != nullptr ? "ifeq" : "nx"};
    if (condition.value != nullptr) words.push_back(view(*condition.value));
    return start_set(node, std::move(words), ttl_ms, access);
  });
}

kvorum_result* kvorum_scan(kvorum_node* node, kvorum_bytes pattern, const kvorum_bytes* after,
                           uint32_t limit, const kvorum_access* access) {
  return guarded([&] {
    const std::string count = std::to_string(limit);
    Words words{"fetchall", view(pattern), "count", count};
    if (after != nullptr) words.insert(words.end(), {"after", view(*after)});
    return start_command(node, words, access);
  });
}

kvorum_result* kvorum_transact(kvorum_node* node, const kvorum_condition* conditions,
                               size_t condition_count, const kvorum_command* commands,
                               size_t command_count, const kvorum_access* access) {
  return start_operation(node, [&](Operations& operations, Done done) {
    std::vector<Condition> required;
    for (const kvorum_condition& condition : std::span(conditions, condition_count)) {
      required.emplace_back().key = view(condition.key);
      if (condition.value != nullptr) required.back().value = view(*condition.value);
    }
    std::vector<Words> words;
    for (const kvorum_command& command : std::span(commands, command_count))
      words.push_back(words_of(command));
    operations.transact(std::move(required), words, or_default(access), std::move(done));
  });
}

kvorum_result* kvorum_execute(kvorum_node* node, kvorum_command command,
                              const kvorum_access* access) {
  return guarded([&] { return start_command(node, words_of(command), access); });
}

// Watches

kvorum_result* kvorum_watch_open(kvorum_node* node, kvorum_bytes pattern, kvorum_bytes after,
                                 uint32_t database, uint32_t flags, kvorum_watch** watch) {
  if (watch == nullptr) return guarded(refuse_null_output);
  *watch = nullptr;
  return guarded([&] {
    if (!usable(node)) return hand_out(unusable());
    if (flags > KVORUM_WATCH_SYNC) return hand_out(failure(KVORUM_REFUSED, "ERR unknown flag"));
    if (view(after) != client::kFromState &&
        view(after).find_first_not_of("0123456789-") != std::string_view::npos)
      return hand_out(failure(KVORUM_REFUSED, "ERR an id looks like 42-0"));
    auto handle = std::make_unique<kvorum_watch>();
    handle->watch =
        std::make_shared<Watch>(WatchRequest{std::string(view(pattern)), std::string(view(after)),
                                             database, flags == KVORUM_WATCH_SYNC},
                                node->instance->callbacks());
    kvorum_result* started = hand_out(start_watch(*node->instance, handle->watch, database));
    if (started->wait()->ok()) *watch = handle.release();
    return started;
  });
}

kvorum_result* kvorum_watch_poll(kvorum_watch* watch, int64_t timeout_ms) {
  return guarded([&] {
    std::optional<Outcome> next = usable(watch) ? watch->watch->poll(timeout_ms) : unusable();
    return next ? hand_out(std::move(*next)) : nullptr;
  });
}

void kvorum_watch_each(kvorum_watch* watch, kvorum_callback callback) {
  start_listening(usable(watch), callback,
                  [watch](const auto& listener) { watch->watch->each(listener); });
}

void kvorum_watch_free(kvorum_watch* watch) {
  if (!usable(watch)) return;
  guarded([watch] {
    watch->watch->cancel();
    return nullptr;
  });
  delete watch;
}

}  // extern "C"
#pragma GCC visibility pop
}  // namespace kvorum::embedded
