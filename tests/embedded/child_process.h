// For tests that change the state of the whole process, or leave a failed node behind.
#pragma once

#include <cstdio>

#include "test_node.h"

namespace kvorum::test {

[[noreturn]] inline void run_and_exit(void (*scenario)()) {
  alarm(static_cast<unsigned>(2 * kPatience.count()));
  scenario();
  // GoogleTest prints nothing in the child of a death test.
  const testing::TestResult& result =
      *testing::UnitTest::GetInstance()->current_test_info()->result();
  for (int i = 0; i < result.total_part_count(); ++i) {
    const testing::TestPartResult& part = result.GetTestPartResult(i);
    std::fprintf(stderr, "line %d: %s\n", part.line_number(), part.message());
  }
  std::fputs("the host has survived\n", stderr);
  std::_Exit(result.Failed() ? 1 : 0);
}

inline void in_child_process(void (*scenario)()) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(run_and_exit(scenario), testing::ExitedWithCode(0), "the host has survived");
}

}  // namespace kvorum::test
