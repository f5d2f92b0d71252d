# The source is the same in every tree: the tree without sanitizers looks at it.
if(KVORUM_SANITIZE)
  return()
endif()
find_program(KVORUM_PYTHON python3 PATHS /usr/bin NO_DEFAULT_PATH REQUIRED)

# kvorum_tidy(<name> <script> [<argument>...])
function(kvorum_tidy name script)
  add_test(NAME ${name} COMMAND ${KVORUM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS tidy TIMEOUT 600 SKIP_RETURN_CODE 77)
endfunction()

kvorum_tidy(tidy.rules tidy.py)
kvorum_tidy(tidy.rules_themselves tidy_test.py)
kvorum_tidy(tidy.exempt linters.py exempt)
kvorum_tidy(tidy.clang_format clang_format.py)
kvorum_tidy(tidy.linters_themselves linters_test.py)
set_tests_properties(tidy.linters_themselves PROPERTIES LABELS "tidy;long")
foreach(linter eslint flake8 go_vet mypy shellcheck)
  kvorum_tidy(tidy.${linter} linters.py ${linter})
  set_tests_properties(tidy.${linter} PROPERTIES LABELS "tidy;long")
endforeach()

# It keeps all cores busy. tools/test has two slots for each, so one test that waits runs beside it.
cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
math(EXPR slots "2 * ${cores} - 1")
kvorum_tidy(tidy.clang_tidy clang_tidy.py ${CMAKE_BINARY_DIR})
set_tests_properties(tidy.clang_tidy PROPERTIES
  TIMEOUT 2400 COST 10000 PROCESSORS ${slots} LABELS "tidy;long")
