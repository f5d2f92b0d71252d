#include "net/signals.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cerrno>

namespace kvorum::net {
namespace {

TEST(Signals, SigpipeIsAnErrorOfTheWrite) {
  ignore_sigpipe();
  int fds[2];
  ASSERT_EQ(pipe(fds), 0);
  close(fds[0]);
  EXPECT_EQ(write(fds[1], "x", 1), -1);
  EXPECT_EQ(errno, EPIPE);
  close(fds[1]);
}

}  // namespace
}  // namespace kvorum::net
