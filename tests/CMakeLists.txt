# Labels: `tools/test` leaves `long` to `tools/test --all`, which leaves `release` to `--release`.
# Unlike GCC's -Wconversion, Clang's includes changes of sign. Tests may have them.
add_library(kvorum_test_warnings INTERFACE)
target_compile_options(kvorum_test_warnings INTERFACE -Wno-sign-conversion)
# The precompiled header is used only with the definitions that it was made with.
target_link_libraries(kvorum_test_options INTERFACE GTest::gmock)
set(modules base resp config raft storage net grpc command state rdb script peer replica identity client
  server node fuzz tidy sim clients programs cluster
  topology hostile costs http dns cli import maintenance embedded docs benchmarks packaging kubernetes
  checks consul etcd process)
if(KVORUM_SANITIZE MATCHES thread)
  list(REMOVE_ITEM modules resp config grpc state rdb script identity fuzz sim)  # no thread there, nothing to find
endif()

# kvorum_costly_cases(<program>): its cases whose names begin with Costly become a test of their own.
# They need many megabytes or seconds to reach a fixed limit, so sanitizers get them for a release only.
function(kvorum_costly_cases name)
  set(test ${KVORUM_TEST_PREFIX}${name})
  set_property(TEST ${test} APPEND PROPERTY ENVIRONMENT GTEST_FILTER=-Costly*)
  add_test(NAME ${test}.costly COMMAND ${name} --gtest_filter=Costly*)
  set(level long)
  set(seconds 1200)
  if(KVORUM_SANITIZE)
    set(level release)
    set(seconds 3600)
  endif()
  set_tests_properties(${test}.costly PROPERTIES TIMEOUT ${seconds} COST 600 PROCESSORS 2 LABELS "unit;${level}"
    ENVIRONMENT "${KVORUM_TEST_ENVIRONMENT}")
endfunction()

# kvorum_sanitize_for_release(<program>): a sanitizer makes it take minutes, so CI leaves that out.
function(kvorum_sanitize_for_release name)
  if(KVORUM_SANITIZE)
    set_property(TEST ${KVORUM_TEST_PREFIX}${name} APPEND PROPERTY LABELS release)
  endif()
endfunction()

# kvorum_single_threaded(<list> <name>...): with the thread sanitizer, removes each <name>_test.cc from a
# list of sources. These tests run our code on one thread, so there is nothing to find.
function(kvorum_single_threaded sources)
  if(KVORUM_SANITIZE MATCHES thread)
    list(JOIN ARGN "|" names)
    list(FILTER ${sources} EXCLUDE REGEX "/(${names})_test\\.cc$")
    set(${sources} ${${sources}} PARENT_SCOPE)
  endif()
endfunction()

foreach(module ${modules})
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${module}/CMakeLists.txt)
    add_subdirectory(${module})
  endif()
endforeach()
