#include "checks/schedule.h"

#include <gmock/gmock.h>
#include <sys/wait.h>

#include <fstream>

#include "client/health.h"

namespace kvorum::checks {
namespace {

using testing::EndsWith;
using testing::StartsWith;

class ScriptChecks : public testing::Test {
 protected:
  void SetUp() override {
    settings.counters = &counters;
    schedule.emplace(loop, settings, names, [](std::string_view why) { ADD_FAILURE() << why; });
  }

  void run_until(const std::function<bool()>& condition) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    net::Timer timer(loop, [&] {
      if (schedule) schedule->tick();
      if (condition() || std::chrono::steady_clock::now() > deadline) loop.stop();
    });
    timer.every(std::chrono::milliseconds(2));
    loop.run();
    ASSERT_LE(std::chrono::steady_clock::now(), deadline);
  }

  uint64_t add(uint64_t timeout_ms = 60'000) {
    const client::Check check{
        .kind = client::Check::Kind::kScript, .target = "a", .timeout_ms = timeout_ms};
    return schedule->add(check, {}, true);
  }

  std::string result(uint64_t timeout_ms = 60'000) {
    const uint64_t id = add(timeout_ms);
    std::vector<Schedule::Finding> findings;
    run_until([&] { return !(findings = schedule->take_findings()).empty(); });
    schedule->remove(id);
    return fmt::format("{} {}", name_of(findings.at(0).health), findings.at(0).output);
  }

  std::string shell(const std::string& line, uint64_t timeout_ms = 60'000) {
    settings.scripts["a"] = {"sh", "-c", line};
    return result(timeout_ms);
  }

  static bool has_children() {
    siginfo_t info{};
    return waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
  }

  net::EventLoop loop;
  HostNames names{loop};
  Counters counters;
  Settings settings = *Settings::unrestricted();
  std::optional<Schedule> schedule;
};

TEST_F(ScriptChecks, TheExitStatusDecidesAndIsCounted) {
  EXPECT_EQ(shell("echo out; echo error >&2"), "passing out\nerror\n");
  EXPECT_EQ(shell("printf low; exit 1"), "warning low");
  EXPECT_EQ(shell("exit 2"), "critical exit status 2");
  EXPECT_EQ(shell("kill -TERM $$"), "critical the script was ended by signal 15");
  EXPECT_EQ(counters.passing, 1U);
  EXPECT_EQ(counters.warning, 1U);
  EXPECT_EQ(counters.critical, 2U);
  EXPECT_GT(counters.duration_us, 0U);
  EXPECT_FALSE(has_children());
}

TEST_F(ScriptChecks, OnlyKnownProgramsRun) {
  EXPECT_THAT(result(), StartsWith("critical this script is unknown here"));
  settings.scripts["a"] = {"/no/such/program"};
  EXPECT_EQ(result(), "critical cannot run /no/such/program: No such file or directory");
  EXPECT_FALSE(has_children());
}

TEST_F(ScriptChecks, TheEndOfALongOutputIsKept) {
  const std::string state = shell("yes | head -c 3000000; printf end");
  EXPECT_THAT(state, EndsWith("y\nend"));
  EXPECT_EQ(state.size(), client::kOutputBytesMax + std::string_view("passing ").size());
}

TEST_F(ScriptChecks, AScriptGetsNoInputAndNoDescriptors) {
  const std::ifstream inheritable("/dev/null");
  EXPECT_EQ(shell("cat; ls /proc/$$/fd; true"), "passing 0\n1\n2\n");
}

TEST_F(ScriptChecks, ATimeoutKillsTheWholeGroup) {
  const std::string prefix = "critical the script did not finish within 1000 ms: ";
  const std::string state = shell("trap '' TERM; sleep 100 & printf $!; wait", 1000);
  ASSERT_THAT(state, StartsWith(prefix));
  run_until([&] {
    std::string line;
    std::getline(std::ifstream("/proc/" + state.substr(prefix.size()) + "/stat"), line);
    return (line.empty() || line.find(") Z") != std::string::npos) && !has_children();
  });
}

TEST_F(ScriptChecks, AHangingScriptDelaysNoOtherAndEndsWithItsCheck) {
  settings.scripts["a"] = {"sleep", "100"};
  const uint64_t hanging = add();
  run_until([&] { return counters.running == 1; });
  EXPECT_EQ(counters.scheduled, 1U);
  EXPECT_EQ(shell("true"), "passing ");
  schedule->remove(hanging);
  run_until([&] { return !has_children(); });
  settings.scripts["a"] = {"sleep", "100"};
  add();
  run_until(has_children);
  schedule.reset();
  EXPECT_FALSE(has_children());
  EXPECT_EQ(counters.running + counters.scheduled, 0U);
}

}  // namespace
}  // namespace kvorum::checks
