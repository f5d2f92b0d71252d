// What the load generators share to speak to etcd. A gRPC library would spend several times as much
// on a request, on the cores that the servers need. What breaks the protocol ends the program.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/check.h"
#include "grpc/client.h"
#include "grpc/protobuf.h"

namespace kvorum::benchmarks {

// The client reports to `target`, as the connection with this number.
template <class Target>
std::unique_ptr<grpc::Client> new_etcd_client(Target& target, size_t connection) {
  return std::make_unique<grpc::Client>(grpc::ClientOptions{
      .authority = "etcd",
      .on_message = [&target, connection](
                        uint64_t tag,
                        std::string_view message) { target.on_message(connection, tag, message); },
      .on_end = [&target, connection](
                    uint64_t tag,
                    const grpc::Status& status) { target.on_end(connection, tag, status); }});
}

template <class T>
void require_grpc(const Result<T>& result) {
  if (!result) die("{}", result.error().message);
}

template <class Visit>
void read_fields(std::string_view message, const Visit& visit) {
  const bool is_well_formed = grpc::for_each_field(message, [&](const grpc::Field& field) {
    visit(field);
    return true;
  });
  if (!is_well_formed) die("a protobuf message is malformed");
}

// Empty if it is missing.
inline grpc::Field field_of(std::string_view message, uint32_t tag) {
  grpc::Field found;
  read_fields(message, [&](const grpc::Field& field) {
    if (field.tag == tag) found = field;
  });
  return found;
}

}  // namespace kvorum::benchmarks
