// The rules by which a test holds the calls of a process, or fills its disk. Any thread may use
// this. $KVORUM_CROSSING_CONTROL/rules is read at each call, so a test may replace it at any time:
//
//   rule = "full"                                 no file can grow
//        | "hold" name call thread subject skip   after `skip` matching calls, all others wait
//
// `thread` and `subject` are patterns of fnmatch, and `call` is a name or "@(name|name…)". A call
// that waits creates the file `name`.
#pragma once

#include <dlfcn.h>

#include <chrono>
#include <string>
#include <string_view>

namespace crossing {

// The function that this library hides.
template <typename Function>
Function* original(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

std::string control_path(std::string_view name);
bool disk_is_full();

// The name of the rule that holds this call, or "".
std::string rule_for(std::string_view call, const std::string& subject);
// Waits until the rule is removed. False if `patience` runs out first.
bool await_release(const std::string& rule, std::chrono::nanoseconds patience);
void pass_hold_point(std::string_view call, const std::string& subject = {});

inline constexpr std::chrono::hours kEndless{24};

}  // namespace crossing
