// RequestProcessor: a client loop's way from the input of a connection to its replies. It owns the
// other parts of this folder, parses the input, and lets a connection go on when a reply has
// arrived. Used by the loop's thread only.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/client/dispatch/dispatcher.h"

namespace kvorum::server {

class ClusterShare;
class ClusterSettings;

class InputPacing;
class MemoryShare;
class OutputLimits;
class ConnectionDrain;

class RequestProcessor {
 public:
  // What it uses of its loop.
  struct Parts {
    ClientContext::LoopParts loop;
    ReadPoints& read_points;
    InputPacing& pacing;
    OutputLimits& output_limits;
    MemoryShare& memory;
    Monitors& monitors;
    LocalReader& reader;
    WriteBatcher& writes;
    ClusterShare& cluster;
    Users& users;
    ClientTracking& tracking;
    BlockedWrites& blocked_writes;
    const ConnectionDrain& connection_drain;
  };
  explicit RequestProcessor(const Parts& parts);

  // Runs the commands that can run. Returns how many bytes the connection may drop.
  size_t on_input(Session& session, std::string_view input);

  // Replies that come later.
  void outcome(Session& session, const WriteTarget& target, const WriteReply& reply);
  void replied(Session& session, uint64_t number, std::string reply);
  void long_read_done(Session& session, LongRead& read);

  void finish_turn() { short_reads_.finish_turn(); }
  Transactions& transactions() { return transactions_; }

 private:
  void apply_settings(Session& session);
  void begin_commands();
  void look_ahead(const Session& session, std::string_view input);
  void keep_leading_replies(Session& session) const;
  bool takes_commands(const Session& session) const;
  void run_commands(Session& session, std::string_view input);
  size_t consume(Session& session, std::string_view input);
  void count_memory(Session& session);
  void after_reply(Session& session);
  OpenRequest end_hold_up(Session& session);

  LoopContext& context_;
  Scheduler& scheduler_;
  InputPacing& pacing_;
  OutputLimits& output_limits_;
  MemoryShare& memory_;
  const ConnectionDrain& connection_drain_;
  Users& users_;
  ClientTracking& tracking_;
  LocalReader& reader_;
  WriteBatcher& writes_;
  ClusterSettings& settings_;

  // In this order because later parts use earlier ones.
  WritingScripts writing_scripts_;
  Answers answers_;
  Admission admission_;
  UserGate gate_;
  ShortReads short_reads_;
  LocalCommands locals_;
  Pipelining pipelining_;
  ReadCommands read_commands_;
  WriteCommands write_commands_;
  ScriptCommands script_commands_;
  RiderAnswers rider_answers_;
  TransactionReplies transaction_replies_;
  QueuedReplies queued_replies_;
  Transactions transactions_;
  Dispatcher dispatcher_;
  std::vector<std::string_view> args_;  // of the command that runs
};

}  // namespace kvorum::server
