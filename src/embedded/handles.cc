// The part of the C API for results and replies.

#include "embedded/handles.h"

#include <utility>

namespace kvorum::embedded {

namespace {

kvorum_result* const kOutOfResources =
    new kvorum_result(failure(KVORUM_UNCERTAIN, "the process is out of memory or threads"));
kvorum_result* const kNoResult = new kvorum_result(
    failure(KVORUM_REFUSED, "there is no result: it is null, or was used up before"));
kvorum_result* const kInherited = new kvorum_result(
    failure(KVORUM_UNCERTAIN, "the operation belongs to the parent of this process"));

bool is_inherited(const kvorum_result& result) {
  return result.callbacks != nullptr && result.generation != process_generation();
}

kvorum_result& existing(kvorum_result* result) {
  if (result == nullptr) return *kNoResult;
  return is_inherited(*result) ? *kInherited : *result;
}

std::shared_ptr<kvorum_result> take_handle(kvorum_result* result) {
  if (result == nullptr || result->handle == nullptr || is_inherited(*result)) return nullptr;
  return std::move(result->handle);
}

const resp::Value& value_of(const kvorum_reply* reply) {
  static const resp::Value* const kNull = new resp::Value();
  return reply != nullptr ? *reinterpret_cast<const resp::Value*>(reply) : *kNull;
}

struct Release {
  kvorum_callback callback;
  void operator()(const void*) const {
    if (callback.release != nullptr) callback.release(callback.context);
  }
};

void call_once(kvorum_callback callback, kvorum_result& result) {
  const std::unique_ptr<const void, Release> release(&callback, {callback});
  if (callback.call != nullptr) callback.call(callback.context, &result);
}

}  // namespace

kvorum_result* hand_out(std::shared_ptr<kvorum_result> result,
                        std::shared_ptr<Callbacks> callbacks) {
  kvorum_result* raw = result.get();
  raw->callbacks = std::move(callbacks);
  raw->handle = std::move(result);
  return raw;
}

kvorum_result* hand_out(Outcome outcome, std::shared_ptr<Callbacks> callbacks) {
  return hand_out(std::make_shared<kvorum_result>(std::move(outcome)), std::move(callbacks));
}

kvorum_result* out_of_resources() {
  return kOutOfResources;
}

std::function<void(Outcome)> listener_of(kvorum_callback callback) {
  return [callback,
          context = std::shared_ptr<void>(callback.context, Release{callback})](Outcome outcome) {
    kvorum_result lent(std::move(outcome));
    if (callback.call != nullptr) callback.call(context.get(), &lent);
  };
}

// Inside a namespace, GCC ignores the visibility that the header declares.
#pragma GCC visibility push(default)
extern "C" {

int kvorum_wait(kvorum_result* result, int64_t timeout_ms) {
  const Outcome* outcome = existing(result).wait(timeout_ms);
  return outcome != nullptr ? outcome->code : KVORUM_PENDING;
}

void kvorum_then(kvorum_result* result, kvorum_callback callback) {
  const std::shared_ptr<kvorum_result> owned = take_handle(result);
  if (owned == nullptr || owned->callbacks == nullptr) return call_once(callback, existing(result));
  try {
    owned->then([owned, callback] {
      owned->callbacks->post([owned, callback] { call_once(callback, *owned); });
    });
  } catch (const std::bad_alloc&) {
    call_once(callback, *out_of_resources());
  }
}

const kvorum_reply* kvorum_result_reply(kvorum_result* result) {
  return reinterpret_cast<const kvorum_reply*>(&existing(result).wait()->reply);
}

void kvorum_result_free(kvorum_result* result) {
  take_handle(result);
}

int kvorum_reply_type(const kvorum_reply* reply) {
  const resp::Value& value = value_of(reply);
  if (value.is_null()) return KVORUM_NULL;
  if (value.is_error()) return KVORUM_ERROR;
  if (value.type == resp::Value::Type::kInteger) return KVORUM_INTEGER;
  return value.type == resp::Value::Type::kArray ? KVORUM_ARRAY : KVORUM_TEXT;
}

int64_t kvorum_reply_integer(const kvorum_reply* reply) {
  return value_of(reply).integer;
}

kvorum_bytes kvorum_reply_text(const kvorum_reply* reply) {
  const std::string& text = value_of(reply).text;
  return {text.c_str(), text.size()};
}

size_t kvorum_reply_size(const kvorum_reply* reply) {
  return value_of(reply).elements.size();
}

const kvorum_reply* kvorum_reply_element(const kvorum_reply* reply, size_t index) {
  const std::vector<resp::Value>& elements = value_of(reply).elements;
  return index < elements.size() ? reinterpret_cast<const kvorum_reply*>(&elements[index])
                                 : nullptr;
}

}  // extern "C"
#pragma GCC visibility pop
}  // namespace kvorum::embedded
