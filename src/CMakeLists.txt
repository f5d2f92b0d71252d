add_subdirectory(net)
add_subdirectory(http)
add_subdirectory(dns)
add_subdirectory(command)
add_subdirectory(script)
add_subdirectory(peer)
add_subdirectory(replica)
add_subdirectory(server)
add_subdirectory(cli)
add_subdirectory(import)
add_subdirectory(maintenance)

add_executable(kvorum main.cc)
target_link_libraries(kvorum PRIVATE kvorum_server kvorum_cli kvorum_import kvorum_maintenance)
# The storage engine allocates each update on one thread and frees it on another, which jemalloc does
# much better than libc. Sanitizers bring their own allocator.
if(NOT KVORUM_SANITIZE)
  target_link_libraries(kvorum PRIVATE PkgConfig::JEMALLOC)
endif()
