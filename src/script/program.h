// Program: a compiled script or library, and what its first line says about it.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "command/parse.h"
#include "script/cost_model.h"
#include "script/image.h"

namespace kvorum::script {

// A flag is the bit with the number of its name. Only the first one matters here: there is no limit
// on memory, no slot, and the connection decides how stale its reads may be.
inline constexpr std::array<std::string_view, 5> kFlagNames = {
    "no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"};
inline constexpr uint32_t kNoWrites = 1;

inline bool has_no_writes(std::optional<uint32_t> flags) {
  return (flags.value_or(0) & kNoWrites) != 0;
}

// 0 if there is no such flag.
uint32_t flag_named(std::string_view name);

struct Function {
  std::string name = {};
  std::optional<std::string> description = {};
  std::optional<uint32_t> flags = {};  // a script without a shebang declares none
  int reference = 0;                   // in Lua's registry
};

enum class ProgramKind : uint8_t { kScript, kLibrary };

struct Program {
  ProgramKind kind = ProgramKind::kScript;
  const CostModel* cost_model = nullptr;  // it only runs under this one
  std::string name;                       // of a library
  std::vector<Function> functions;        // a script is one function without a name
  Image image;
  uint64_t steps = 0;  // that it took to compile

  // Ignores case. Null if there is none.
  const Function* find(std::string_view function) const;
};

struct Shebang {
  std::string_view body;  // the rest of the source, with the same line numbers
  std::optional<uint32_t> flags = {};
  std::string_view name = {};
};
// The error is a reply.
Result<Shebang> parse_shebang(ProgramKind kind, std::string_view source);

// For libraries and functions.
bool is_valid_name(std::string_view name);
inline constexpr std::string_view kInvalidName =
    "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least "
    "one character long";

}  // namespace kvorum::script
