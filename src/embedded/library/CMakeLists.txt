# libkvorum.so and libkvorum.a, and the files through which other projects find them. Both are made
# of the modules' objects, so nothing is compiled here.
include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

# The shared library is linked with `-z defs`, which fails if one of these lists is incomplete.
set(modules ${optimized_modules} script rdb base embedded node sentinel checks identity config)
pkg_check_modules(NEEDED REQUIRED wiredtiger hiredis spdlog fmt yaml-cpp mpfr libknot libzscanner
  libcurl libevent libssl libcrypto liblz4 libisal libnghttp2 zlib)
set(needed ${NEEDED_LDFLAGS} -lstdc++ -lm)
list(TRANSFORM CMAKE_CXX_IMPLICIT_LINK_DIRECTORIES PREPEND -L OUTPUT_VARIABLE implicit)
list(REMOVE_ITEM needed ${implicit})

list(TRANSFORM modules REPLACE "^.+$" "$<TARGET_FILE:kvorum_\\0>" OUTPUT_VARIABLE archives)
add_custom_command(OUTPUT with_lines.o kvorum.o
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/merge-objects with_lines.o ${archives}
  COMMAND ${CMAKE_OBJCOPY} --strip-debug with_lines.o kvorum.o  # cpack does not strip archives
  DEPENDS merge-objects ${archives} VERBATIM)

add_library(kvorum_shared SHARED ${CMAKE_CURRENT_BINARY_DIR}/with_lines.o)
set(version_script ${CMAKE_CURRENT_SOURCE_DIR}/kvorum.map)
set_target_properties(kvorum_shared PROPERTIES
  EXPORT_NAME kvorum SOVERSION 1 LINK_DEPENDS ${version_script})
# The threads of a failed node never end, so dlclose() must not unmap their code.
target_link_options(kvorum_shared PRIVATE
  LINKER:--version-script=${version_script} LINKER:-z,nodelete LINKER:-z,defs)

add_library(kvorum_static STATIC ${CMAKE_CURRENT_BINARY_DIR}/kvorum.o)
set_target_properties(kvorum_static PROPERTIES EXPORT_NAME static)
target_link_options(kvorum_static INTERFACE LINKER:--export-dynamic-symbol=kvorum_use_files)
add_dependencies(kvorum_static kvorum_shared)  # otherwise Make could merge twice at the same time

foreach(library kvorum_shared kvorum_static)
  set_target_properties(${library} PROPERTIES OUTPUT_NAME kvorum LINKER_LANGUAGE CXX)
  target_link_libraries(${library} PRIVATE ${needed})
  target_compile_features(${library} INTERFACE cxx_std_20)
  target_include_directories(${library} INTERFACE
    $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/..>
    $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
endforeach()

install(TARGETS kvorum_shared kvorum_static EXPORT kvorum-targets)
install(DIRECTORY ../kvorum TYPE INCLUDE)

set(package_folder ${CMAKE_INSTALL_LIBDIR}/cmake/kvorum)
# The API only grows, so a project that asks for 0.1 can use 1.0.
write_basic_package_version_file(kvorum-config-version.cmake COMPATIBILITY AnyNewerVersion)
install(EXPORT kvorum-targets NAMESPACE kvorum:: DESTINATION ${package_folder})
install(FILES kvorum-config.cmake ${CMAKE_CURRENT_BINARY_DIR}/kvorum-config-version.cmake
  DESTINATION ${package_folder})

file(RELATIVE_PATH path_to_headers ${CMAKE_INSTALL_FULL_LIBDIR} ${CMAKE_INSTALL_FULL_INCLUDEDIR})
list(JOIN needed " " needed_flags)
configure_file(kvorum.pc.in kvorum.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/kvorum.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
