# The linker takes the first copy of an inline function that it finds. The optimized ones must come
# before those of the modules that are optimized less.
set(optimized_modules state command server storage resp replica raft peer net client http dns consul
  protobuf grpc etcd_api etcd)

add_subdirectory(net)
add_subdirectory(grpc)
add_subdirectory(etcd)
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
add_subdirectory(frontend/etcd)
add_subdirectory(node)
add_subdirectory(embedded)
add_subdirectory(cli)

list(TRANSFORM optimized_modules REPLACE "^.+$" "$<TARGET_OBJECTS:kvorum_\\0>"
  OUTPUT_VARIABLE optimized)
add_executable(kvorum main.cc ${optimized})
kvorum_compile_as(kvorum usual)
target_link_libraries(kvorum PRIVATE kvorum_node kvorum_cli kvorum_import kvorum_maintenance
  kvorum_agent)
# The storage engine allocates each update on one thread and frees it on another, which jemalloc does
# much better than libc. Sanitizers bring their own allocator.
if(NOT KVORUM_SANITIZE)
  target_sources(kvorum PRIVATE allocator.cc)
  target_link_libraries(kvorum PRIVATE PkgConfig::JEMALLOC)
endif()
