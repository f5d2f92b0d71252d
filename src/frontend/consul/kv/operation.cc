#include "frontend/consul/kv/operation.h"

#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "frontend/consul/json.h"
#include "net/base64.h"

namespace kvorum::consul {

namespace {

// No URL could name a longer one.
constexpr size_t kKvNameBytesMax = net::HttpParser::kHeadBytesMax;

struct VerbOfParameter {
  std::string_view method;
  std::string_view parameter;
  std::string_view verb;
};

constexpr VerbOfParameter kVerbsOfParameters[] = {
    {"PUT", "cas", "cas"},
    {"PUT", "acquire", "lock"},
    {"PUT", "release", "unlock"},
    {"DELETE", "cas", "delete-cas"},
    {"DELETE", "recurse", "delete-tree"},
};

KvOperation kv_operation_in(const Fields& fields) {
  KvOperation operation;
  operation.verb = fields.text("Verb");
  operation.name = fields.text("Key");
  operation.session = fields.text("Session");
  operation.flags = fields.number("Flags").value_or(0);
  operation.index = fields.number("Index").value_or(0);
  std::string encoded = fields.text("Value");
  std::erase_if(encoded, [](char c) { return c == '\r' || c == '\n'; });
  std::optional<std::string> value = net::decode_base64(encoded);
  if (!value || encoded.size() % 4 != 0) fields.reject("Value", "base64 with padding");
  operation.value = std::move(value).value_or("");
  if (std::max(operation.name.size(), operation.session.size()) > kKvNameBytesMax) {
    fields.reject("Key and Session", fmt::format("at most {} bytes long", kKvNameBytesMax));
  }
  for (const std::string_view scope : {"Namespace", "Partition"}) {
    const std::string given = fields.text(scope);
    if (!given.empty() && given != "default") fields.reject(scope, R"("default" in kvorum)");
  }
  return operation;
}

}  // namespace

Result<KvOperation> KvOperation::of(const Request& request, std::string_view name) {
  KvOperation operation;
  operation.verb = request.method == "PUT" ? "set" : "delete";
  std::string_view chosen;
  for (const auto& [method, parameter, its_verb] : kVerbsOfParameters) {
    if (method != request.method || !request.has(parameter)) continue;
    if (!chosen.empty()) return fail("Conflicting flags: {} and {}", chosen, parameter);
    chosen = parameter;
    operation.verb = its_verb;
  }
  if (name.empty() && chosen != "recurse") return fail("Missing key name");
  operation.name = name;
  operation.value = request.body;
  if (chosen == "acquire" || chosen == "release") operation.session = request.get(chosen);
  for (const auto& [parameter, target] :
       {std::pair("flags", &operation.flags), std::pair("cas", &operation.index)}) {
    if (!request.has(parameter)) continue;
    const auto number = parse_number<uint64_t>(request.get(parameter));
    if (!number) return fail("Invalid {}: it must be an unsigned number of 64 bits", parameter);
    *target = *number;
  }
  return operation;
}

bool KvOperation::writes() const {
  return verb == "set" || verb == "delete" ||
         std::ranges::count(kVerbsOfParameters, std::string_view(verb), &VerbOfParameter::verb) > 0;
}

Result<std::vector<KvOperation>> parse_transaction(std::string_view body) {
  const Result<Json> list = parse_json(body);
  if (!list) return tl::unexpected(list.error());
  if (!list->is_array() && !list->is_null()) {
    return fail("Request decode failed: a transaction must be a list of operations");
  }
  std::vector<KvOperation> operations;
  std::string error;
  for (const Json& each : *list) {
    const Fields fields(each, error);
    for (const std::string_view kind : {"Node", "Service", "Check", "Session"}) {
      if (fields.find(kind) == nullptr) continue;
      return fail(
          "kvorum does not support {} operations in a transaction, only KV; use /v1/{} instead",
          kind, kind == "Session" ? "session" : "catalog");
    }
    if (const Json* kv = fields.find("KV")) operations.push_back(kv_operation_in({*kv, error}));
    if (!error.empty()) return fail("{}", error);
  }
  return operations;
}

}  // namespace kvorum::consul
