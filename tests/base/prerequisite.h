// KVORUM_NEEDS: the only way for a test to skip. With CI=true, the test fails instead.
#pragma once

#include <gtest/gtest.h>

#include "tests/base/sanitized.h"

// Returns from the calling function if this machine lacks `what`.
#define KVORUM_NEEDS(present, what)                                                      \
  do {                                                                                   \
    if (present) break;                                                                  \
    if (::kvorum::environment_has("CI", "true")) FAIL() << "this test needs " << (what); \
    GTEST_SKIP() << "this test needs " << (what);                                        \
  } while (false)
