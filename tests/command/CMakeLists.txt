add_library(command_testing STATIC command_fixture.cc etcd_fixture.cc memory_store.cc random_commands.cc)
target_link_libraries(command_testing PUBLIC kvorum_options kvorum_script GTest::gtest)
kvorum_compile_as(command_testing usual)
# Commands have no threads, so there is nothing to test here. Other tests use the library.
if(KVORUM_SANITIZE MATCHES thread)
  return()
endif()

# tests/state and tests/rdb add their tests to this program.
file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
kvorum_test(command_test SOURCES ${tests} DEPENDS command_testing)
kvorum_costly_cases(command_test)

file(GLOB comparisons CONFIGURE_DEPENDS redis/*.cc)
kvorum_test(command_redis_differential_test WAITS
  SOURCES ${comparisons} redis_process.cc
  DEPENDS command_testing)
