find_path(PROTOZERO_INCLUDE_DIR protozero/pbf_reader.hpp REQUIRED)

# A library of its own, because the state machine needs no transport.
kvorum_module(kvorum_protobuf SOURCES protobuf.cc DEPENDS kvorum_base)
target_include_directories(kvorum_protobuf SYSTEM PRIVATE ${PROTOZERO_INCLUDE_DIR})
