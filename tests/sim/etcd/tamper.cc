#include "tests/sim/etcd/tamper.h"

#include <algorithm>

#include "etcd/commands.h"
#include "etcd/messages.h"
#include "grpc/protobuf.h"
#include "tests/sim/etcd/model.h"

namespace kvorum::sim {

namespace {

std::string spoiled_changes(std::string_view reply, Mutation mutation) {
  etcd::Changes changes = etcd::Changes::decode(reply).value();
  if (changes.changes.empty()) return std::string(reply);
  if (mutation == Mutation::kEtcdSkipChange) {
    changes.changes.pop_back();
  } else {
    changes.next = {changes.changes.back().id.revision, 0};
  }
  std::string bytes = changes.encode_front();
  for (const etcd::Changes::Change& change : changes.changes) change.append_to(bytes);
  return bytes;
}

// Turns the reply of LeaseTimeToLive into that of a renewal.
std::string feigned_renewal(std::string_view reply) {
  namespace field = etcd::field::lease;
  const etcd::Response response = etcd::Response::decode(reply).value();
  const EtcdMessage lease(response.body.literal());
  std::string bytes = response.encode_front();
  grpc::MessageWriter(bytes)
      .number(field::kId, lease.number(field::kId))
      .number(field::kTtl, lease.number(field::kGrantedTtl));
  return bytes;
}

}  // namespace

std::string_view EtcdTamper::command_for(std::string_view command) const {
  const bool only_looks = mutation == Mutation::kEtcdRenewNothing && command == etcd::kKeepAlive;
  return only_looks ? etcd::kTimeToLive : command;
}

void EtcdTamper::change_reply(std::string_view command, std::string& reply) const {
  if (command_for(command) != command) reply = feigned_renewal(reply);
  const bool spoils =
      mutation == Mutation::kEtcdSkipChange || mutation == Mutation::kEtcdRepeatChange;
  if (spoils && command == etcd::kChanges && world.one_in(50)) {
    reply = spoiled_changes(reply, mutation);
  }
}

bool EtcdTamper::repeats(std::string_view command, const client::Error& error) const {
  return mutation == Mutation::kEtcdRepeatPut && command == etcd::kPut &&
         error.written == client::Written::kMaybe;
}

void EtcdTamper::change_message(std::string_view method, std::string& message,
                                int64_t revision) const {
  namespace field = etcd::field::watch;
  if (mutation != Mutation::kEtcdProgressAhead || method != kEtcdWatchMethod) return;
  const EtcdMessage response(message);
  if (response.number(field::kCreated) != 0 || response.number(field::kCanceled) != 0 ||
      !response.repeated(field::kEvents).empty()) {
    return;
  }
  std::string ahead;
  etcd::Header{.revision = std::max(revision, response.revision())}.append_to(ahead);
  message = ahead.append(response.fields());
}

}  // namespace kvorum::sim
