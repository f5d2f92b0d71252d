// The table of Consul's settings and flags. It decides how the agent treats each, and
// docs/reference/agent-files.md is generated from it. No I/O; any thread.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "cli/agent/files/shapes.h"

namespace kvorum::cli::agent {

enum class Treatment : uint8_t {
  kHonoured,   // tests/consul/agent_settings_test.py must have a test for it
  kRefused,    // it protects something, so the agent does not start while it is in force
  kCritical,   // a check with this field is critical, and says why
  kFulfilled,  // `true` asks for what the agent does anyway
  kNoEffect,   // named at the start
};

// Lists are separated by spaces.
struct Setting {
  std::string_view name() const { return names.substr(0, names.find(' ')); }
  bool is_read() const { return treatment < Treatment::kFulfilled; }

  Treatment treatment;
  // Of a setting that is read: its spellings, of which the first that is given counts. Otherwise
  // different settings, each of which also stands for the names that continue it after _ or a dot.
  std::string_view names;
  Shape shape;
  // Without their dash. One that takes a value ends with =.
  std::string_view flags;
  std::string_view text;  // a sentence without its full stop
};

std::span<const Setting> all_settings();
// `name` is dotted, and in lower case. Null if Consul has no such setting.
const Setting* find_setting(std::string_view name);
// For the fields of services and checks, which may be written in any case and without underscores.
const Setting* find_field(std::string_view path, std::string_view field);
// Whether a name that has no row may be a misspelled restriction.
bool may_protect(std::string_view name);
// Whether it is a block of other settings.
bool is_section(std::string_view name);

// The warning about a setting that is not read. `row` may be null.
std::string warning_about(std::string_view source, std::string_view name, const Setting* row);
// One line for each row: its treatment, names, flags and text, separated by tabs.
std::string list_settings();

}  // namespace kvorum::cli::agent
