cmake_minimum_required(VERSION 3.25)

# The version is written once, in the chart, because Helm cannot read it from anywhere else.
set(chart tools/packaging/helm/Chart.yaml)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${chart})
file(STRINGS ${chart} version REGEX "^version:")
string(REGEX MATCH "[0-9.]+" version "${version}")
project(kvorum VERSION ${version} LANGUAGES CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()

option(KVORUM_WERROR "Treat warnings as errors" OFF)
option(KVORUM_TESTS "Build the tests" ON)
option(KVORUM_BENCHMARKS "Build the micro-benchmarks" ON)
option(KVORUM_FUZZ "Build the libFuzzer targets (Clang only)" OFF)
set(KVORUM_SANITIZE "" CACHE STRING "Sanitizers to build with: address,undefined or thread")
set(KVORUM_TEST_PREFIX "" CACHE STRING "Begins every test's name, to tell the build trees apart")

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(yaml-cpp REQUIRED)
pkg_check_modules(LIBEVENT REQUIRED IMPORTED_TARGET libevent)
pkg_check_modules(HIREDIS REQUIRED IMPORTED_TARGET hiredis)
pkg_check_modules(LIBCRYPTO REQUIRED IMPORTED_TARGET libcrypto)
pkg_check_modules(LIBSSL REQUIRED IMPORTED_TARGET libssl>=3)
pkg_check_modules(WIREDTIGER REQUIRED IMPORTED_TARGET wiredtiger)
pkg_check_modules(LZ4 REQUIRED IMPORTED_TARGET liblz4)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)

# Every target of ours builds with these.
add_library(kvorum_options INTERFACE)
target_include_directories(kvorum_options INTERFACE ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/src)
target_compile_options(kvorum_options INTERFACE -Wall -Wextra -Wpedantic -Wconversion
  -fno-omit-frame-pointer -fmacro-prefix-map=${CMAKE_SOURCE_DIR}/= $<$<BOOL:${KVORUM_WERROR}>:-Werror>)
# Some processors could round a product and a sum at once. Then scores would differ between nodes.
target_compile_options(kvorum_options INTERFACE -ffp-contract=off)
target_compile_definitions(kvorum_options INTERFACE KVORUM_VERSION="${PROJECT_VERSION}")
if(KVORUM_SANITIZE)
  # The compilers do not agree on macros for this.
  target_compile_definitions(kvorum_options INTERFACE KVORUM_SANITIZE)
  if(KVORUM_SANITIZE MATCHES thread)
    target_compile_definitions(kvorum_options INTERFACE KVORUM_SANITIZE_THREAD)
  endif()
  # GCC sees uninitialized reads in what it instrumented itself.
  target_compile_options(kvorum_options INTERFACE -fsanitize=${KVORUM_SANITIZE} -O1 -g1
    $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  target_link_options(kvorum_options INTERFACE -fsanitize=${KVORUM_SANITIZE})
  if(KVORUM_SANITIZE MATCHES undefined)
    # The address sanitizer finds null pointers and bad bounds too, and these checks cost as much time
    # to compile as all others together.
    target_compile_options(kvorum_options INTERFACE -fno-sanitize-recover=undefined
      -fno-sanitize=null,object-size,vptr)
  endif()
endif()
# What every test runs with.
set(KVORUM_TEST_ENVIRONMENT GTEST_BRIEF=1)  # tells of failures alone
if(KVORUM_SANITIZE MATCHES thread)
  list(APPEND KVORUM_TEST_ENVIRONMENT
    TSAN_OPTIONS=halt_on_error=1:suppressions=${CMAKE_SOURCE_DIR}/tests/tsan.supp)
endif()
target_link_libraries(kvorum_options INTERFACE Threads::Threads fmt::fmt)

include(tools/cmake/compile_time.cmake)

# kvorum_module(<name> SOURCES ... [DEPENDS ...] [COLD | HOT]): a static library, one for each module.
# compile_time.cmake explains the kinds of code.
function(kvorum_module name)
  cmake_parse_arguments(ARG "COLD;HOT" "" "SOURCES;DEPENDS" ${ARGN})
  add_library(${name} STATIC ${ARG_SOURCES})
  target_link_libraries(${name} PUBLIC kvorum_options ${ARG_DEPENDS})
  if(ARG_COLD)
    kvorum_compile_as(${name} cold)
  elseif(ARG_HOT)
    kvorum_compile_as(${name} hot)
  else()
    kvorum_compile_as(${name} usual)
  endif()
endfunction()

# kvorum_test(<name> SOURCES ... [DEPENDS ...] [LABELS ...] [OPTIMIZED] [WAITS]): a GoogleTest program,
# run whole by ctest. OPTIMIZED is for sources that compute much themselves, such as a simulation.
# WAITS is for programs that use less than half a core.
function(kvorum_test name)
  cmake_parse_arguments(ARG "OPTIMIZED;WAITS" "TIMEOUT" "SOURCES;DEPENDS;LABELS" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE kvorum_options ${ARG_DEPENDS} GTest::gmock GTest::gtest_main)
  if(ARG_OPTIMIZED)
    kvorum_compile_as(${name} usual)
  else()
    kvorum_compile_as(${name} test)
  endif()
  target_link_libraries(${name} PRIVATE kvorum_test_warnings)
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  set(test ${KVORUM_TEST_PREFIX}${name})
  add_test(NAME ${test} COMMAND ${name})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 600)
  endif()
  if(KVORUM_SANITIZE)
    math(EXPR ARG_TIMEOUT "2 * ${ARG_TIMEOUT}")
  endif()
  # The longest begin first, so that all cores end together. tools/test counts 2 for a busy core.
  set_tests_properties(${test} PROPERTIES
    TIMEOUT ${ARG_TIMEOUT} COST ${ARG_TIMEOUT} PROCESSORS 2 LABELS "unit;${ARG_LABELS}"
    ENVIRONMENT "${KVORUM_TEST_ENVIRONMENT}")
  if(ARG_WAITS)
    set_tests_properties(${test} PROPERTIES PROCESSORS 1)
  endif()
endfunction()

add_subdirectory(src/base)
add_subdirectory(resp)
add_subdirectory(config)
add_subdirectory(raft)
add_subdirectory(storage)
add_subdirectory(src)
add_subdirectory(tools/packaging)
if(KVORUM_TESTS)
  find_package(GTest REQUIRED)
  enable_testing()
  add_subdirectory(tests)
endif()
if(KVORUM_BENCHMARKS)
  add_subdirectory(benchmarks)
endif()
