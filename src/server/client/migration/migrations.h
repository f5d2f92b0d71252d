// Migrations: the MIGRATE commands of a loop. Each copies keys to another server with RESTORE. Then
// it removes the keys that the target has acknowledged, unless they have changed since they were
// read: the removal is a transaction that watches them. So no change can be lost, whichever node
// receives it. Used by the loop's thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "net/address.h"
#include "server/client/client_context.h"
#include "server/client/migration/migration_target.h"
#include "server/reads/local_reader.h"
#include "server/session/loop_context.h"
#include "server/writes/write_batcher.h"
#include "state/keyspace.h"

namespace kvorum::server {

struct MigrationRequest {
  net::Address target;
  std::chrono::milliseconds timeout{1000};
  uint32_t database = 0;  // of the client
  int64_t target_database = 0;
  std::vector<std::string> keys;  // as the client knows them
  std::vector<std::string> auth;  // the arguments of AUTH; empty: it is not needed
  bool copy = false;
  bool replace = false;
};

class Migrations {
 public:
  Migrations(LoopContext& loop, LocalReader& reader, WriteBatcher& writes)
      : loop_(loop), reader_(reader), writes_(writes) {}

  // Replies to the client's command now or later.
  void start(ClientContext& client, const MigrationRequest& request);
  // The outcome of the removal of a key (WriteTarget::migration).
  void removed(uint64_t number, const WriteReply& reply);

 private:
  struct Migration {
    Responder responder;
    SessionReference session;
    std::string author;
    std::string caller;
    bool copy = false;
    size_t bytes = 0;
    std::vector<command::Watched> keys;  // in the order of the commands
    std::unique_ptr<MigrationTarget> target;
    std::deque<std::string> removals;  // keys whose removal is in flight, in order
    std::string error;                 // the first one
  };
  using Running = std::map<uint64_t, Migration>;
  // What is sent to the target, and the last change of each key.
  struct Copies {
    MigrationTarget::Requests requests;
    std::vector<command::Watched> keys;
    bool too_long = false;
  };

  Copies read(const MigrationRequest& request, command::Keyspace& keys, size_t bytes_max) const;
  void answered(uint64_t number, const MigrationTarget::Answer& answer);
  void remove_key(uint64_t number, Migration& migration, const command::Watched& key);
  void finish_if_done(Running::iterator migration);

  LoopContext& loop_;
  LocalReader& reader_;
  WriteBatcher& writes_;
  Running running_;
  uint64_t last_number_ = 0;
  size_t bytes_ = 0;  // that all of them send
};

}  // namespace kvorum::server
