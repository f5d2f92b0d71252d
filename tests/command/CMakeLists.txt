add_library(command_testing STATIC command_fixture.cc memory_store.cc
  random_commands.cc)
target_link_libraries(command_testing PUBLIC kvorum_options kvorum_script GTest::gtest)
# Commands have no threads, so there is nothing to test here. Other tests use the library.
if(KVORUM_SANITIZE MATCHES thread)
  return()
endif()
kvorum_test(command_test
  SOURCES
    batch_test.cc
    database_test.cc
    bitmap_test.cc
    dump_test.cc
    early_keys_test.cc
    executable_test.cc
    executor_parts_test.cc
    executor_test.cc
    geo_test.cc
    hash_test.cc
    history_determinism_test.cc
    history_recorder_test.cc
    history_store_test.cc
    history_test.cc
    hyperloglog_test.cc
    introspection_test.cc
    key_interest_test.cc
    key_test.cc
    list_blocks_test.cc
    list_test.cc
    memory_store_test.cc
    ranks_test.cc
    rdb_payloads.cc
    rdb_test.cc
    real_test.cc
    scan_test.cc
    set_test.cc
    stream_group_test.cc
    stream_test.cc
    sort_test.cc
    sorted_set_test.cc
    string_test.cc
    table_test.cc
    value_rows_test.cc
    write_limits_test.cc
    lost_view_test.cc
  DEPENDS command_testing)
kvorum_test(command_redis_differential_test
  SOURCES
    redis_commands.cc
    redis_differential_test.cc
    redis_hyperloglog_test.cc
    redis_process.cc
    redis_templates.cc
  DEPENDS command_testing)
kvorum_test(command_rdb_redis_test
  SOURCES
    rdb_payloads.cc
    rdb_redis_test.cc
    redis_encoding_test.cc
    redis_process.cc
  DEPENDS command_testing)
