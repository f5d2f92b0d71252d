#include "tests/sim/cluster/mutated_commands.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "command/acl/stored_users.h"
#include "command/batch.h"
#include "command/families.h"
#include "state/collection/due_work.h"
#include "state/collection/stored.h"
#include "tests/command/command_fixture.h"

namespace kvorum::sim {

using command::Args;
using command::CommandSpec;
using command::Keyspace;
using resp::ReplyWriter;

namespace {

using Run = void (*)(Keyspace&, Args, ReplyWriter&);

const CommandSpec& original(std::string_view name) {
  if (name == "users") return command::acl::stored_user_commands().front();
  return *command::testing::test_table().find_name(name);
}
void run_original(std::string_view name, Keyspace& keys, Args args, ReplyWriter& reply) {
  std::get<command::Write>(original(name).handler).run(keys, args, reply);
}

void pop_twice(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::string unseen;
  ReplyWriter first(unseen, reply.protocol());
  run_original("lpop", keys, args, first);
  run_original("lpop", keys, args, reply);
}

void rename_and_remove_rows(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<storage::Record> record = keys.open(args[1]);
  std::optional<command::LargeCollection> large;
  if (record && record->header.type != storage::ValueType::kString) {
    large = command::read_large(record->value);
  }
  run_original("rename", keys, args, reply);
  if (large) command::abandon_body(keys, large->body);
}

// XREADGROUP GROUP <group> <consumer> …
void read_without_pending(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::vector<std::string_view> words(args.begin(), args.begin() + 4);
  words.emplace_back("NOACK");
  words.insert(words.end(), args.begin() + 4, args.end());
  run_original("xreadgroup", keys, words, reply);
}

// HSETEX <key> PX <milliseconds> FIELDS <count> <field> <value> …
void set_for_ever(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::vector<std::string_view> words = {args[0], args[1]};
  words.insert(words.end(), args.begin() + 6, args.end());
  run_original("hset", keys, words, reply);
}

// Only the node that has the client traces a script.
void eval_with_local_seed(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (keys.script().trace != nullptr) keys.next_random();
  run_original("eval", keys, args, reply);
}

// All nodes do this, so their states stay equal.
void eval_without_rollback(Keyspace& keys, Args args, ReplyWriter& reply) {
  run_original("eval", keys, args, reply);
  const std::string error = std::exchange(keys.script().stop_error, {});
  if (!error.empty()) reply.error(error);
}

void change_user_without_reset(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::vector<std::string_view> words(args.begin(), args.end());
  std::erase(words, "reset");
  run_original("users", keys, words, reply);
}

// RENEW <key> <value> <milliseconds>
void renew_for_a_moment(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::string_view words[] = {args[0], args[1], args[2], "1"};
  run_original("renew", keys, words, reply);
}

void renew_any_value(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<storage::Record> record = keys.find(args[1]);
  const std::string value(record ? record->value : args[2]);
  const std::string_view words[] = {args[0], args[1], value, args[3]};
  run_original("renew", keys, words, reply);
}

void fetch_with_first_id(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::string bytes;
  ReplyWriter right(bytes, reply.protocol());
  std::get<command::Read>(original("fetch").handler).run(keys, args, right);
  reply.array(2);
  reply.bulk("0-0");
  reply.raw(std::string_view(bytes).substr(bytes.find('*', 1)));
}

struct MutatedRow {
  Mutation mutation;
  CommandSpec row;
};

MutatedRow mutated_row(Mutation mutation, std::string_view name, Run run) {
  MutatedRow mutated{mutation, original(name)};
  if (auto* read = std::get_if<command::Read>(&mutated.row.handler)) read->run = run;
  if (auto* write = std::get_if<command::Write>(&mutated.row.handler)) write->run = run;
  return mutated;
}

}  // namespace

void add_commands(command::CommandTable& table, Mutation mutation) {
  static const std::vector<MutatedRow> mutated = {
      mutated_row(Mutation::kPopTwice, "lpop", pop_twice),
      mutated_row(Mutation::kRemoveRenamedRows, "rename", rename_and_remove_rows),
      mutated_row(Mutation::kForgetPending, "xreadgroup", read_without_pending),
      mutated_row(Mutation::kForgetFieldDeadlines, "hsetex", set_for_ever),
      mutated_row(Mutation::kKeepOldRules, "users", change_user_without_reset),
      mutated_row(Mutation::kRenewNothing, "renew", renew_for_a_moment),
      mutated_row(Mutation::kRenewForAnyone, "renew", renew_any_value),
      mutated_row(Mutation::kFetchFirstId, "fetch", fetch_with_first_id),
      mutated_row(Mutation::kSeedScriptsLocally, "eval", eval_with_local_seed),
      mutated_row(Mutation::kKeepStoppedScript, "eval", eval_without_rollback)};
  const auto add = [&](const CommandSpec& row) {
    const auto found = std::ranges::find_if(mutated, [&](const MutatedRow& other) {
      return other.mutation == mutation && other.row.name == row.name;
    });
    table.add({found == mutated.end() ? &row : &found->row, 1});
  };
  const command::CommandTable& all = command::testing::test_table();
  for (const CommandSpec* row : all.rows()) {
    add(*row);
    for (const CommandSpec* subcommand : all.subcommands(*row)) add(*subcommand);
  }
  add(original("users"));
}

void do_due_work_alone(storage::Store& store, UnixMillis now) {
  const auto writer = store.new_writer();
  storage::Transaction& transaction = writer->begin();
  command::HistoryRecorder history;
  history.begin(transaction, now);
  Keyspace keys(transaction, now, 0, command::kValueBytesMaxDefault, nullptr, history);
  keys.begin(transaction.applied_state().revision + 1, false);
  command::do_due_work(keys, 1);
  keys.finish();
  static_cast<void>(transaction.commit());
}

}  // namespace kvorum::sim
