// EVAL, EVALSHA and SCRIPT.

#include <algorithm>

#include "base/letter_case.h"
#include "script/catalog.h"
#include "script/commands.h"
#include "script/digest.h"
#include "script/invocation.h"
#include "script/pubsub_calls.h"
#include "script/rows.h"

namespace kvorum::script {

using command::Args;
using command::Keyspace;
using resp::ReplyWriter;

std::optional<CallArguments> split_arguments(Args args, std::string_view not_a_number,
                                             ReplyWriter& reply) {
  const std::optional<int64_t> count = command::parse_integer(args[2]);
  const Args rest = args.subspan(3);
  if (!count) {
    reply.error(not_a_number);
  } else if (*count < 0) {
    reply.error("ERR Number of keys can't be negative");
  } else if (const auto keys = static_cast<size_t>(*count); keys > rest.size()) {
    reply.error("ERR Number of keys can't be greater than number of args");
  } else {
    return CallArguments{rest.first(keys), rest.subspan(keys)};
  }
  return std::nullopt;
}

void write_not_found(Keyspace& keys, std::string_view error, ReplyWriter& reply) {
  if (command::ScriptTrace* trace = keys.script().trace) trace->not_found = true;
  reply.error(error);
}

bool is_flush_call(Args args) {
  if (args.size() != 3) return args.size() == 2;
  return command::is_word(args[2], "sync") || command::is_word(args[2], "async");
}

// Redis only lets a client kill a script after seconds. Here its limit has stopped it by then.
void kill_nothing(Keyspace&, Args, ReplyWriter& reply) {
  reply.error("NOTBUSY No scripts in execution right now.");
}

namespace {

constexpr std::string_view kNoScript = "NOSCRIPT No matching script. Please use EVAL.";

template <bool kReadOnly>
void eval(Keyspace& keys, Args args, ReplyWriter& reply) {
  const auto split = split_arguments(args, command::errors::kNotInteger, reply);
  if (!split) return;
  const Digest digest = digest_of(args[1]);
  Catalog catalog(keys);
  const bool stored = catalog.script(digest.text()).has_value();
  const Program* program = compile_for(keys, ProgramKind::kScript, digest.text(), args[1], reply);
  // A script that takes too long to compile here is probably valid.
  const uint64_t bytes_max = cost_model_at(keys.feature_level()).source_bytes_max;
  const bool valid = program != nullptr || (reply.incomplete() && args[1].size() <= bytes_max);
  if (command::ScriptTrace* trace = keys.script().trace) trace->not_stored = valid && !stored;
  if (program == nullptr) return;
  if (!stored && keys.in_write()) catalog.cache_script(digest.text(), args[1]);
  invoke(keys, {*program, program->functions[0], digest.text(), split->keys, split->others},
         kReadOnly, reply);
}

template <bool kReadOnly>
void evalsha(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (args[1].size() != Digest::kDigits) return reply.error(kNoScript);
  const auto split = split_arguments(args, command::errors::kNotInteger, reply);
  if (!split) return;
  const std::string digest = lower_case(args[1]);
  const std::optional<std::string_view> source = Catalog(keys).script(digest);
  if (!source) return write_not_found(keys, kNoScript, reply);
  const Program* program = compile_for(keys, ProgramKind::kScript, digest, *source, reply);
  if (program == nullptr) return;
  invoke(keys, {*program, program->functions[0], digest, split->keys, split->others}, kReadOnly,
         reply);
}

template <bool kKeep>
void script_load(Keyspace& keys, Args args, ReplyWriter& reply) {
  const Digest digest = digest_of(args[2]);
  const Status valid = Interpreter::of_this_thread().check(
      cost_model_at(keys.feature_level()), ProgramKind::kScript, digest.text(), args[2]);
  if (!valid) return reply.error(valid.error().message);
  Catalog catalog(keys);
  if (kKeep) {
    const Status kept = catalog.keep_script(digest.text(), args[2]);
    if (!kept) return reply.error(kept.error().message);
  } else if (!catalog.script(digest.text())) {
    catalog.cache_script(digest.text(), args[2]);
  }
  reply.bulk(digest.text());
}

std::optional<command::HandledValue> handled_by_compiling(Args args) {
  constexpr uint64_t kFixedBytes = 16 << 10;
  return command::HandledValue{.key = {}, .bytes_min = kFixedBytes + 4 * args.back().size()};
}

void script_exists(Keyspace& keys, Args args, ReplyWriter& reply) {
  reply.array(args.size() - 2);
  for (std::string_view digest : args.subspan(2)) {
    reply.integer(digest.size() == Digest::kDigits && Catalog(keys).script(lower_case(digest)) ? 1
                                                                                               : 0);
  }
}

void script_show(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<std::string_view> source;
  if (args[2].size() == Digest::kDigits) source = Catalog(keys).script(lower_case(args[2]));
  source ? reply.bulk(*source) : reply.error("NOSCRIPT No matching script.");
}

void script_flush(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (!is_flush_call(args)) return reply.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  Catalog(keys).flush_scripts();
  reply.ok();
}

void script_help(Keyspace& keys, Args, ReplyWriter& reply) {
  static constexpr std::string_view kLines[] = {
      "SCRIPT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
      "LOAD <script>",
      "    Store a script on all nodes, and return its SHA-1 digest for EVALSHA.",
      "CACHE <script>",
      "    The same, but newer scripts may replace it, as after EVAL.",
      "EXISTS <sha1> [<sha1> ...]",
      "    Tell which of these scripts are stored.",
      "FLUSH [ASYNC|SYNC]",
      "    Remove all scripts from all nodes.",
      "KILL",
      "    Never necessary: a script is stopped after scripts.max_steps.",
      "HELP",
      "    Print this help.",
      "SHOW <sha1>",
      "    Return the source of a stored script."};
  // A script can store this reply, so it depends on the level.
  const size_t newer_lines = keys.feature_level().has_redis8() ? 0 : 2;
  reply.simple_lines(std::span<const std::string_view>(kLines, std::size(kLines) - newer_lines));
}

using command::kFlagLoading;
using command::kFlagNoScript;
using command::kFlagStale;
using command::Read;
using command::Write;

constexpr std::string_view kEvalSyntax = "script numkeys [key [key ...]] [arg [arg ...]]";
constexpr std::string_view kEvalShaSyntax = "sha1 numkeys [key [key ...]] [arg [arg ...]]";

constexpr command::CommandSpec script_show_row() {
  command::CommandSpec row =
      scripting_row("script|show", 3, kFlagNoScript | kFlagStale, "8.0.0",
                    "Gives the source of a stored script", "sha1", Read{script_show});
  row.level = kRedis8;
  return row;
}

constexpr command::CommandSpec kScriptCommandRows[] = {
    calling_row("eval", "2.6.0", "Runs a Lua script", kEvalSyntax, Write{eval<false>}),
    calling_row("eval_ro", "7.0.0", "Runs a Lua script that only reads", kEvalSyntax,
                Read{eval<true>}),
    calling_row("evalsha", "2.6.0", "Runs a stored script", kEvalShaSyntax, Write{evalsha<false>}),
    calling_row("evalsha_ro", "7.0.0", "Runs a stored script that only reads", kEvalShaSyntax,
                Read{evalsha<true>}),
    scripting_row("script", -2, 0, "2.6.0", "Commands for stored scripts", "",
                  command::Container{}),
    scripting_row("script|load", 3, kFlagNoScript | kFlagStale, "2.6.0", "Stores a script",
                  "script", Write{script_load<true>, handled_by_compiling}),
    scripting_row("script|cache", 3, kFlagNoScript | kFlagStale, "7.2.0",
                  "Stores a script until newer ones need its room", "script",
                  Write{script_load<false>, handled_by_compiling}),
    scripting_row("script|exists", -3, kFlagNoScript, "2.6.0", "Tells which scripts are stored",
                  "sha1 [sha1 ...]", Read{script_exists}),
    script_show_row(),
    scripting_row("script|flush", -2, kFlagNoScript, "2.6.0", "Removes all stored scripts",
                  "[ASYNC | SYNC]", Write{script_flush}),
    scripting_row("script|kill", 2, kFlagNoScript, "2.6.0",
                  "Tells that no script blocks the server", "", Read{kill_nothing}),
    scripting_row("script|help", 2, kFlagLoading | kFlagStale, "5.0.0", "Lists the subcommands", "",
                  Read{script_help}),
};

}  // namespace

bool may_publish(Keyspace& keys, const command::CommandSpec& spec, Args args) {
  const auto mentions = [](std::string_view text) {
    return lower_case(text).find("publish") != std::string::npos;
  };
  if (std::ranges::any_of(args, mentions)) return true;
  if (spec.syntax == kEvalSyntax) return false;
  Catalog catalog(keys);
  if (spec.syntax == kEvalShaSyntax) {
    const std::optional<std::string_view> source = catalog.script(lower_case(args[1]));
    return !source || mentions(*source);
  }
  const std::optional<std::string> name = catalog.library_of(args[1]);
  const auto library = name ? catalog.library(*name) : std::nullopt;
  return !library || mentions(library->source);
}

std::optional<bool> declares_no_writes(Keyspace& keys, const command::CommandSpec& spec,
                                       Args args) {
  std::optional<std::string_view> source;
  if (spec.syntax == kEvalSyntax) {
    source = args[1];
  } else if (spec.syntax != kEvalShaSyntax) {
    const Function* function = find_function(keys, args[1]);
    if (function != nullptr) return has_no_writes(function->flags);
  } else if (args[1].size() == Digest::kDigits) {
    source = Catalog(keys).script(lower_case(args[1]));
  }
  if (!source) return std::nullopt;
  const Result<Shebang> shebang = parse_shebang(ProgramKind::kScript, *source);
  return shebang && has_no_writes(shebang->flags);
}

void add_script_commands(command::CommandTable& table) {
  table.add(kScriptCommandRows);
  table.add(function_commands());
  table.add(logged_message_commands());
}

}  // namespace kvorum::script
