add_subdirectory(net)
add_subdirectory(rdb)
add_subdirectory(state)
add_subdirectory(command)
add_subdirectory(script)
add_subdirectory(peer)
add_subdirectory(replica)
add_subdirectory(identity)
add_subdirectory(client)
add_subdirectory(checks)
add_subdirectory(server)
add_subdirectory(frontend/http)
add_subdirectory(frontend/dns)
add_subdirectory(frontend/sentinel)
add_subdirectory(frontend/consul)
add_subdirectory(node)
add_subdirectory(embedded)
add_subdirectory(cli)

# The linker takes the first copy of an inline function that it finds. The optimized ones must come
# before those of the modules that are optimized less.
add_executable(kvorum main.cc $<TARGET_OBJECTS:kvorum_state> $<TARGET_OBJECTS:kvorum_command>
  $<TARGET_OBJECTS:kvorum_server> $<TARGET_OBJECTS:kvorum_storage>)
target_link_libraries(kvorum PRIVATE kvorum_node kvorum_cli kvorum_import kvorum_maintenance)
# The storage engine allocates each update on one thread and frees it on another, which jemalloc does
# much better than libc. Sanitizers bring their own allocator.
if(NOT KVORUM_SANITIZE)
  target_sources(kvorum PRIVATE allocator.cc)
  target_link_libraries(kvorum PRIVATE PkgConfig::JEMALLOC)
endif()
