# A separate project. library_test.py builds a copy of it against the installed library.
cmake_minimum_required(VERSION 3.25)
project(writer LANGUAGES CXX)

find_package(kvorum 0.1 REQUIRED)

add_executable(writer_shared writer.cc)
target_link_libraries(writer_shared PRIVATE kvorum::kvorum)

# This host has a Lua of its own.
add_executable(writer_static writer.cc)
target_link_libraries(writer_static PRIVATE
  "$<LINK_LIBRARY:WHOLE_ARCHIVE,liblua5.1.a,liblua5.1-cjson.a>" kvorum::static)
