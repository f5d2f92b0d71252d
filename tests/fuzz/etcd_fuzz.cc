// Executes the input as the request of each call of etcd's API, on a few keys with a history. Every
// response must be well-formed protobuf, and a refused request must change nothing.
#include <string>

#include "base/check.h"
#include "grpc/protobuf.h"
#include "tests/command/etcd_fixture.h"

namespace kvorum::command::testing {
namespace {

void put_some_keys(CommandRunner& run) {
  std::string lease;
  grpc::MessageWriter(lease).number(1, 60).number(2, 1);
  CHECK(run_etcd(run, etcd::kGrant, lease).has_value());
  for (const std::string_view key : {"a", "b", "a", "c"}) {
    std::string request;
    grpc::MessageWriter(request).bytes(1, key).bytes(2, key).number(3, key == "b" ? 1 : 0);
    CHECK(run_etcd(run, etcd::kPut, request).has_value());
  }
}

void run_as_each_call(const std::string& request) {
  TestStore store(StoreKind::kMemory);
  CommandRunner run(store.get());
  put_some_keys(run);
  for (const std::string_view command :
       {etcd::kQuickRange, etcd::kQuickReadTxn, etcd::kTxn, etcd::kPut, etcd::kTimeToLive,
        etcd::kGrant, etcd::kKeepAlive, etcd::kDeleteRange, etcd::kRevoke, etcd::kCompact}) {
    const std::string before = run_etcd(run, etcd::kSummary, "").value();
    const Result<std::string> reply = run_etcd(run, command, request);
    if (reply) {
      const std::string fields = whole_body(run, etcd::Response::decode(*reply).value().body);
      CHECK(etcd::decode<etcd::EmptyRequest>(fields).has_value());
    } else {
      CHECK(etcd::fault_in(reply.error().message).has_value(), "{}", reply.error().message);
      CHECK(run_etcd(run, etcd::kSummary, "").value() == before);
    }
  }
  static_cast<void>(etcd::decode<etcd::WatchRequest>(request));
  static_cast<void>(etcd::decode<etcd::AlarmRequest>(request));
}

}  // namespace
}  // namespace kvorum::command::testing

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  kvorum::command::testing::run_as_each_call({reinterpret_cast<const char*>(data), size});
  return 0;
}
