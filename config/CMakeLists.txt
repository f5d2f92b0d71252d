find_package(CLI11 REQUIRED)

kvorum_module(kvorum_config
  SOURCES config.cc document.cc flags.cc notify_flags.cc options.cc read_file.cc rewrite.cc runtime_settings.cc
    dns_options.cc http_options.cc secrets.cc sentinel_options.cc text.cc tls_options.cc value.cc yaml_loader.cc
    yaml_secret.cc
  DEPENDS kvorum_base
)
target_link_libraries(kvorum_config PRIVATE yaml-cpp CLI11::CLI11)
