#include "base/queued_sink.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <spdlog/details/null_mutex.h>
#include <spdlog/sinks/base_sink.h>
#include <unistd.h>

#include <condition_variable>
#include <csignal>
#include <mutex>
#include <stdexcept>
#include <string>
#include <vector>

#include "base/check.h"

namespace kvorum {
namespace {

// Blocks after the line "block" until release(), and refuses the line "fail".
class ScriptedOutput final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  std::vector<std::string> lines_up_to(const std::string& last) {
    std::unique_lock lock(guard_);
    changed_.wait(lock, [&] { return !lines_.empty() && lines_.back() == last; });
    return lines_;
  }
  void release() {
    const std::lock_guard lock(guard_);
    released_ = true;
    changed_.notify_all();
  }

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    const std::string text(message.payload.data(), message.payload.size());
    if (text == "fail") throw std::runtime_error("refused");
    std::unique_lock lock(guard_);
    lines_.push_back(text);
    changed_.notify_all();
    changed_.wait(lock, [&] { return text != "block" || released_; });
  }
  void flush_() override {}

  std::mutex guard_;
  std::condition_variable changed_;
  std::vector<std::string> lines_;
  bool released_ = false;
};

class QueuedLines : public testing::Test {
 protected:
  void log(const std::string& text) { sink_->log({"", spdlog::level::info, text}); }

  std::shared_ptr<ScriptedOutput> output_ = std::make_shared<ScriptedOutput>();
  std::unique_ptr<QueuedSink> sink_ = std::make_unique<QueuedSink>([this] { return output_; });
};

TEST_F(QueuedLines, TheOldestAreDroppedAndCountedWhileTheOutputBlocks) {
  log("block");
  output_->lines_up_to("block");
  for (char each = '0'; each <= '9'; ++each) log(std::string(QueuedSink::kQueueBytesMax / 4, each));
  log("last");
  output_->release();
  const std::vector<std::string> lines = output_->lines_up_to("last");
  ASSERT_EQ(lines.size(), 6U);
  EXPECT_TRUE(lines[1].starts_with("dropped 7 log lines"));
  EXPECT_EQ(lines[2].front(), '7');
}

TEST_F(QueuedLines, AreCountedIfTheOutputRefusesThem) {
  log("fail");
  log("last");
  EXPECT_TRUE(output_->lines_up_to("last").front().starts_with("dropped 1 log lines"));
}

TEST_F(QueuedLines, OutliveASinkWhoseOutputBlocks) {
  log("block");
  log("last");
  sink_->flush();
  sink_.reset();
  output_->release();
  EXPECT_EQ(output_->lines_up_to("last").size(), 2U);
}

// Returns the end for reading.
int make_standard_error_a_full_pipe() {
  int ends[2] = {};
  CHECK(pipe2(ends, O_NONBLOCK) == 0);
  const std::string page(4096, 'x');
  while (write(ends[1], page.data(), page.size()) > 0) continue;
  fcntl(ends[1], F_SETFL, 0);
  dup2(ends[1], STDERR_FILENO);
  return ends[0];
}

TEST(LastWordsDeathTest, AFullPipeDoesNotKeepTheProcessAlive) {
  // ThreadSanitizer delays the handler, so that the second timer ends the process.
  const auto has_failed = [](int status) {
    return testing::ExitedWithCode(1)(status) || testing::KilledBySignal(SIGKILL)(status);
  };
  EXPECT_EXIT((make_standard_error_a_full_pipe(), die("why")), has_failed, "");
  EXPECT_DEATH(CHECK(make_standard_error_a_full_pipe() < 0), "");
}

TEST(LastWordsDeathTest, AClosedPipeDoesNotChangeTheStatus) {
  const auto die_unheard = [] {
    (void)std::signal(SIGPIPE, SIG_IGN);
    close(make_standard_error_a_full_pipe());
    die("why");
  };
  EXPECT_EXIT(die_unheard(), testing::ExitedWithCode(1), "");
}

}  // namespace
}  // namespace kvorum
