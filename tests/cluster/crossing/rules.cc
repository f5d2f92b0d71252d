#include "rules.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <map>
#include <mutex>
#include <sstream>
#include <thread>

namespace crossing {
namespace {

constexpr std::chrono::nanoseconds kLookAgain = std::chrono::milliseconds(20);

std::string read_rules() {
  const int file = ::openat(AT_FDCWD, control_path("rules").c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return {};
  std::array<char, 1024> text{};
  const ssize_t size = ::read(file, text.data(), text.size());
  ::close(file);
  return {text.data(), static_cast<size_t>(std::max<ssize_t>(size, 0))};
}

bool matches(const std::string& pattern, const char* text) {
  return ::fnmatch(pattern.c_str(), text, FNM_EXTMATCH) == 0;
}

int count_match(const std::string& rule) {
  static std::mutex mutex;
  static auto* const counts = new std::map<std::string, int>;  // threads may outlive destructors
  const std::lock_guard lock(mutex);
  return ++(*counts)[rule];
}

}  // namespace

std::string control_path(std::string_view name) {
  const char* folder = std::getenv("KVORUM_CROSSING_CONTROL");
  if (folder == nullptr) std::abort();
  return std::string(folder).append("/").append(name);
}

bool disk_is_full() {
  return read_rules().find("full\n") != std::string::npos;
}

std::string rule_for(std::string_view call, const std::string& subject) {
  const std::string text = read_rules();
  if (text.find(call) == std::string::npos) return {};
  std::array<char, 16> thread{};
  ::prctl(PR_GET_NAME, thread.data());
  std::istringstream rules(text);
  for (std::string kind; rules >> kind;) {
    if (kind != "hold") continue;
    std::string name, held_call, threads, subjects;
    int skip = 0;
    rules >> name >> held_call >> threads >> subjects >> skip;
    if (!matches(held_call, std::string(call).c_str())) continue;
    if (!matches(threads, thread.data())) continue;
    if (!matches(subjects, subject.c_str()) || count_match(name) <= skip) continue;
    ::close(::creat(control_path(name).c_str(), 0600));
    return name;
  }
  return {};
}

bool await_release(const std::string& rule, std::chrono::nanoseconds patience) {
  const auto end = std::chrono::steady_clock::now() + patience;
  while (!rule.empty() && read_rules().find("hold " + rule + " ") != std::string::npos) {
    const std::chrono::nanoseconds left = end - std::chrono::steady_clock::now();
    if (left.count() <= 0) return false;
    std::this_thread::sleep_for(std::min(left, kLookAgain));
  }
  return true;
}

void pass_hold_point(std::string_view call, const std::string& subject) {
  await_release(rule_for(call, subject), kEndless);
}

}  // namespace crossing
