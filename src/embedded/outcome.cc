#include "embedded/outcome.h"

#include <utility>

#include "client/error.h"

namespace kvorum::embedded {

namespace {

int code_of_error(const client::Error& error) {
  if (error.written == client::Written::kMaybe) return KVORUM_UNCERTAIN;
  if (error.of_transaction) return KVORUM_REFUSED;
  if (error.kind == client::ErrorKind::kCompacted) return KVORUM_COMPACTED;
  const bool passes = error.is_temporary() || error.kind == client::ErrorKind::kOutOfSpace;
  return passes ? KVORUM_UNAVAILABLE : KVORUM_REFUSED;
}

}  // namespace

Outcome failure(int code, std::string message) {
  return {code, {.type = resp::Value::Type::kError, .text = std::move(message)}};
}

Outcome outcome_of(resp::Value reply) {
  if (!reply.is_error()) return {KVORUM_OK, std::move(reply)};
  return {code_of_error(client::classify(reply.text)), std::move(reply)};
}

resp::Value text_value(std::string_view text) {
  return {.type = resp::Value::Type::kBulk, .text = std::string(text)};
}

resp::Value integer_value(uint64_t number) {
  return {.type = resp::Value::Type::kInteger, .integer = static_cast<int64_t>(number)};
}

}  // namespace kvorum::embedded
