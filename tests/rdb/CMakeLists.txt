file(GLOB sources CONFIGURE_DEPENDS *.cc)
target_sources(command_test PRIVATE ${sources})

file(GLOB comparisons CONFIGURE_DEPENDS redis/*.cc)
kvorum_test(command_rdb_redis_test
  SOURCES ${comparisons} rdb_payloads.cc ../command/redis_process.cc
  DEPENDS command_testing)
