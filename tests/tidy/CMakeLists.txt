# The source is the same in every tree: the tree without sanitizers looks at it.
if(KVORUM_SANITIZE)
  return()
endif()
find_program(KVORUM_PYTHON python3 PATHS /usr/bin NO_DEFAULT_PATH REQUIRED)

# kvorum_tidy(<name> <script> [<argument>...])
function(kvorum_tidy name script)
  add_test(NAME ${name} COMMAND ${KVORUM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS tidy TIMEOUT 120 SKIP_RETURN_CODE 77)
endfunction()

kvorum_tidy(tidy.rules tidy.py)
kvorum_tidy(tidy.rules_themselves tidy_test.py)
kvorum_tidy(tidy.clang_format clang_format.py)
kvorum_tidy(tidy.clang_tidy clang_tidy.py ${CMAKE_BINARY_DIR})
# It keeps all cores busy by itself.
set_tests_properties(tidy.clang_tidy PROPERTIES TIMEOUT 1500 RUN_SERIAL TRUE LABELS "tidy;long")
