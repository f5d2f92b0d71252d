kvorum_test(config_test
  SOURCES flags_test.cc notify_flags_test.cc options_test.cc rewrite_test.cc
    runtime_settings_test.cc value_test.cc yaml_loader_test.cc secrets_test.cc
  DEPENDS kvorum_config
)
target_compile_definitions(config_test PRIVATE KVORUM_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
