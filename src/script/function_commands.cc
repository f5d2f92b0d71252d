// FCALL and FUNCTION.

#include <bit>

#include "base/glob.h"
#include "base/letter_case.h"
#include "rdb/codec.h"
#include "script/catalog.h"
#include "script/digest.h"
#include "script/invocation.h"
#include "script/rows.h"

namespace kvorum::script {
namespace {

using command::Args;
using command::is_word;
using command::Keyspace;
using resp::ReplyWriter;

constexpr std::string_view kNoFunction = "ERR Function not found";
constexpr std::string_view kNoLibrary = "ERR Library not found";

// Null: the reply was written, or left out.
const Program* compile_stored(Keyspace& keys, std::string_view name, ReplyWriter& reply) {
  const std::optional<Catalog::StoredLibrary> stored = Catalog(keys).library(name);
  if (stored)
    return compile_for(keys, ProgramKind::kLibrary, stored->digest, stored->source, reply);
  reply.error(kNoLibrary);  // the view is lost
  return nullptr;
}

template <bool kReadOnly>
void fcall(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<std::string> library = Catalog(keys).library_of(args[1]);
  if (!library) return write_not_found(keys, kNoFunction, reply);
  const auto split = split_arguments(args, "ERR Bad number of keys provided", reply);
  if (!split) return;
  const Program* program = compile_stored(keys, *library, reply);
  if (program == nullptr) return;
  const Function* function = program->find(args[1]);
  if (function == nullptr) return reply.error(kNoFunction);
  invoke(keys, {*program, *function, function->name, split->keys, split->others}, kReadOnly, reply);
}

// Loading

enum class LoadPolicy : uint8_t { kAppend, kReplace, kFlush };

Result<std::vector<Catalog::Library>> compile_libraries(const Keyspace& keys,
                                                        std::vector<std::string> sources) {
  constexpr uint64_t kStepsMax = 100'000'000;
  constexpr uint64_t kStepsPerLibrary = 10'000;
  std::vector<Catalog::Library> libraries;
  uint64_t steps = 0;
  for (std::string& source : sources) {
    if (steps > kStepsMax) return fail("ERR these libraries take too long: load them one by one");
    const Result<const Program*> program = Interpreter::of_this_thread().compile(
        cost_model_at(keys.feature_level()), ProgramKind::kLibrary, digest_of(source).text(),
        source);
    if (!program) return tl::unexpected(program.error());
    steps += kStepsPerLibrary + (*program)->steps;
    libraries.push_back({(*program)->name, std::move(source), {}});
    for (const Function& function : (*program)->functions) {
      libraries.back().functions.push_back(function.name);
    }
  }
  return libraries;
}

Status store_libraries(Keyspace& keys, const std::vector<Catalog::Library>& libraries,
                       LoadPolicy policy) {
  Catalog catalog(keys);
  std::vector<std::string> removed;
  if (policy == LoadPolicy::kFlush) removed = catalog.library_names();
  if (policy == LoadPolicy::kReplace) {
    for (const Catalog::Library& library : libraries) removed.push_back(library.name);
  }
  return catalog.change_libraries(removed, libraries);
}

void write_status(const Status& status, ReplyWriter& reply) {
  status ? reply.ok() : reply.error(status.error().message);
}

void write_too_many_arguments(Args args, ReplyWriter& reply) {
  reply.error(fmt::format(
      "ERR unknown subcommand or wrong number of arguments for '{}'. Try FUNCTION HELP.", args[1]));
}

void function_load(Keyspace& keys, Args args, ReplyWriter& reply) {
  const Args options = args.subspan(2, args.size() - 3);
  for (std::string_view option : options) {
    if (!is_word(option, "replace"))
      return reply.error(fmt::format("ERR Unknown option given: {}", option));
  }
  const Result<Shebang> shebang = parse_shebang(ProgramKind::kLibrary, args.back());
  if (shebang && options.empty() && Catalog(keys).library(shebang->name)) {
    return reply.error(fmt::format("ERR Library '{}' already exists", shebang->name));
  }
  const auto libraries = compile_libraries(keys, {std::string(args.back())});
  if (!libraries) return reply.error(libraries.error().message);
  const Status stored = store_libraries(keys, *libraries, LoadPolicy::kReplace);
  stored ? reply.bulk(libraries->front().name) : reply.error(stored.error().message);
}

void function_restore(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (args.size() > 4) return write_too_many_arguments(args, reply);
  LoadPolicy policy = LoadPolicy::kAppend;
  if (args.size() == 4 && !is_word(args[3], "append")) {
    if (!is_word(args[3], "flush") && !is_word(args[3], "replace")) {
      return reply.error(
          "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
    }
    policy = is_word(args[3], "flush") ? LoadPolicy::kFlush : LoadPolicy::kReplace;
  }
  auto sources = rdb::decode_libraries(args[2], rdb::versions_at(keys.feature_level()));
  if (!sources) return reply.error(sources.error().message);
  const auto libraries = compile_libraries(keys, std::move(*sources));
  if (!libraries) return reply.error(libraries.error().message);
  write_status(store_libraries(keys, *libraries, policy), reply);
}

// The code of a library may run long, however short it is. So only one is in flight.
std::optional<command::HandledValue> handled_by_loading(Args) {
  return command::HandledValue{.key = {}, .bytes_min = 8 << 20};
}

void function_delete(Keyspace& keys, Args args, ReplyWriter& reply) {
  Catalog catalog(keys);
  if (!catalog.library(args[2])) return reply.error(kNoLibrary);
  write_status(catalog.change_libraries({std::string(args[2])}, {}), reply);
}

void function_flush(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (args.size() > 3) return write_too_many_arguments(args, reply);
  if (!is_flush_call(args))
    return reply.error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  write_status(store_libraries(keys, {}, LoadPolicy::kFlush), reply);
}

// Reading

std::string_view source_of(Keyspace& keys, std::string_view library) {
  return Catalog(keys).library(library).value_or(Catalog::StoredLibrary{}).source;
}

void function_dump(Keyspace& keys, Args, ReplyWriter& reply) {
  std::vector<std::string> sources;
  for (const std::string& name : Catalog(keys).library_names()) {
    if (!keys.spend(sources.emplace_back(source_of(keys, name)).size())) return reply.leave_out();
  }
  reply.bulk(rdb::encode_libraries(sources));
}

void write_function(const Function& function, ReplyWriter& reply) {
  reply.map(3);
  reply.bulk("name");
  reply.bulk(function.name);
  reply.bulk("description");
  function.description ? reply.bulk(*function.description) : reply.null();
  reply.bulk("flags");
  reply.set(static_cast<size_t>(std::popcount(*function.flags)));
  for (std::string_view name : kFlagNames) {
    if ((*function.flags & flag_named(name)) != 0) reply.simple(name);
  }
}

void write_library(Keyspace& keys, std::string_view name, bool with_code, ReplyWriter& reply) {
  const Program* program = compile_stored(keys, name, reply);
  if (program == nullptr) return;
  if (!keys.spend(program->steps)) return reply.leave_out();
  reply.map(with_code ? 4 : 3);
  reply.bulk("library_name");
  reply.bulk(name);
  reply.bulk("engine");
  reply.bulk("LUA");
  reply.bulk("functions");
  reply.array(program->functions.size());
  for (const Function& function : program->functions) write_function(function, reply);
  if (!with_code) return;
  reply.bulk("library_code");
  reply.bulk(source_of(keys, name));
}

void function_list(Keyspace& keys, Args args, ReplyWriter& reply) {
  bool with_code = false;
  std::optional<std::string> pattern;
  for (size_t i = 2; i < args.size(); ++i) {
    if (!with_code && is_word(args[i], "withcode")) {
      with_code = true;
    } else if (!pattern && is_word(args[i], "libraryname")) {
      if (++i == args.size()) return reply.error("ERR library name argument was not given");
      pattern = lower_case(args[i]);
    } else {
      return reply.error(fmt::format("ERR Unknown argument {}", args[i]));
    }
  }
  std::vector<std::string> names = Catalog(keys).library_names();
  const Glob glob(pattern.value_or("*"));
  std::erase_if(names,
                [&glob](const std::string& name) { return !glob.matches(lower_case(name)); });
  reply.array(names.size());
  for (const std::string& name : names) write_library(keys, name, with_code, reply);
}

void function_stats(Keyspace& keys, Args, ReplyWriter& reply) {
  Catalog catalog(keys);
  reply.map(2);
  reply.bulk("running_script");
  reply.null();
  reply.bulk("engines");
  reply.map(1);
  reply.bulk("LUA");
  reply.map(2);
  reply.bulk("libraries_count");
  reply.integer(static_cast<int64_t>(catalog.library_count()));
  reply.bulk("functions_count");
  reply.integer(static_cast<int64_t>(catalog.function_count()));
}

void function_help(Keyspace&, Args, ReplyWriter& reply) {
  static constexpr std::string_view kLines[] = {
      "FUNCTION <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
      "LOAD [REPLACE] <code>",
      "    Store a library on all nodes. Its first line is #!lua name=<library>.",
      "DELETE <library>",
      "    Remove a library and its functions.",
      "FLUSH [ASYNC|SYNC]",
      "    Remove all libraries.",
      "LIST [LIBRARYNAME <pattern>] [WITHCODE]",
      "    Describe libraries and their functions.",
      "STATS",
      "    Count them.",
      "DUMP",
      "    Return all libraries as a payload for RESTORE.",
      "RESTORE <payload> [FLUSH|APPEND|REPLACE]",
      "    Store the libraries of a payload, or none if one of them fails.",
      "KILL",
      "    Never necessary: a function is stopped after scripts.max_steps.",
      "HELP",
      "    Print this help."};
  reply.simple_lines(kLines);
}

using command::Read;
using command::Write;

constexpr std::string_view kFunctionsSince = "7.0.0";
constexpr std::string_view kFcallSyntax = "function numkeys [key [key ...]] [arg [arg ...]]";
constexpr uint32_t kReadsLibraries = command::kFlagNoScript;
constexpr uint32_t kRemovesLibraries = kReadsLibraries | command::kFlagWrite;
constexpr uint32_t kAddsLibraries = kRemovesLibraries | command::kFlagDenyOom;

constexpr command::CommandSpec kFunctionCommandRows[] = {
    calling_row("fcall", kFunctionsSince, "Calls a function", kFcallSyntax, Write{fcall<false>}),
    calling_row("fcall_ro", kFunctionsSince, "Calls a function that only reads", kFcallSyntax,
                Read{fcall<true>}),
    scripting_row("function", -2, 0, kFunctionsSince, "Commands for libraries of functions", "",
                  command::Container{}),
    scripting_row("function|load", -3, kAddsLibraries, kFunctionsSince, "Stores a library",
                  "[REPLACE] function-code", Write{function_load, handled_by_loading}),
    scripting_row("function|restore", -3, kAddsLibraries, kFunctionsSince,
                  "Stores the libraries of a payload",
                  "serialized-value [FLUSH | APPEND | REPLACE]",
                  Write{function_restore, handled_by_loading}),
    scripting_row("function|delete", 3, kRemovesLibraries, kFunctionsSince, "Removes a library",
                  "library-name", Write{function_delete}),
    scripting_row("function|flush", -2, kRemovesLibraries, kFunctionsSince, "Removes all libraries",
                  "[ASYNC | SYNC]", Write{function_flush}),
    scripting_row("function|dump", 2, kReadsLibraries, kFunctionsSince,
                  "Gives all libraries as a payload", "", Read{function_dump}),
    scripting_row("function|list", -2, kReadsLibraries, kFunctionsSince, "Describes libraries",
                  "[LIBRARYNAME library-name-pattern] [WITHCODE]", Read{function_list}),
    scripting_row("function|stats", 2, kReadsLibraries, kFunctionsSince,
                  "Counts libraries and functions", "", Read{function_stats}),
    scripting_row("function|kill", 2, kReadsLibraries, kFunctionsSince,
                  "Tells that no function blocks the server", "", Read{kill_nothing}),
    scripting_row("function|help", 2, command::kFlagLoading | command::kFlagStale, kFunctionsSince,
                  "Lists the subcommands", "", Read{function_help}),
};

}  // namespace

const Function* find_function(Keyspace& keys, std::string_view name) {
  std::string unused;
  ReplyWriter dropped(unused, resp::Protocol::kResp2);
  const std::optional<std::string> library = Catalog(keys).library_of(name);
  const Program* program = library ? compile_stored(keys, *library, dropped) : nullptr;
  return program != nullptr ? program->find(name) : nullptr;
}

std::span<const command::CommandSpec> function_commands() {
  return kFunctionCommandRows;
}

}  // namespace kvorum::script
