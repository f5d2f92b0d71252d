# Writes the systemd units and the man page. This runs during the installation because they contain
# paths, and `cmake --install --prefix` and cpack choose the prefix only then. Also adapts the manual.

get_filename_component(kvorum_prefix "${CMAKE_INSTALL_PREFIX}/" ABSOLUTE)

# The source is not installed, so the manual's links to it become text.
cmake_path(ABSOLUTE_PATH kvorum_docdir BASE_DIRECTORY "${kvorum_prefix}" OUTPUT_VARIABLE manual)
file(GLOB_RECURSE pages "$ENV{DESTDIR}${manual}/docs/*.md")
set(in_source "(benchmarks|config|raft|resp|src|storage|tests|tools|\\.ci)(/[^)#]*)?")
foreach(page IN LISTS pages ITEMS "$ENV{DESTDIR}${manual}/README.md")
  file(READ "${page}" text)
  string(REGEX REPLACE "\\[([^][]*)\\]\\((\\.\\./)*(${in_source})(#[^)]*)?\\)"
    "\\1 (in the source: `\\3`)" text "${text}")
  file(WRITE "${page}" "${text}")
endforeach()

# cpack installs into a staging folder, which must not appear in the files.
set(kvorum_final_prefix "${kvorum_prefix}")
if(CPACK_PACKAGING_INSTALL_PREFIX)
  set(kvorum_final_prefix "${CPACK_PACKAGING_INSTALL_PREFIX}")
endif()
foreach(folder kvorum_bindir kvorum_datadir kvorum_docdir)
  cmake_path(ABSOLUTE_PATH ${folder} BASE_DIRECTORY "${kvorum_final_prefix}")
endforeach()

function(kvorum_install_template name folder)
  cmake_path(ABSOLUTE_PATH folder BASE_DIRECTORY "${kvorum_prefix}")
  message(STATUS "Installing: $ENV{DESTDIR}${folder}/${name}")
  configure_file("${CMAKE_CURRENT_LIST_DIR}/${name}.in" "$ENV{DESTDIR}${folder}/${name}"
    @ONLY NO_SOURCE_PERMISSIONS)
  set(CMAKE_INSTALL_MANIFEST_FILES ${CMAKE_INSTALL_MANIFEST_FILES} "${folder}/${name}" PARENT_SCOPE)
endfunction()

execute_process(COMMAND "${CMAKE_CURRENT_LIST_DIR}/help-to-man" "${kvorum_binary}"
  OUTPUT_VARIABLE kvorum_help OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
string(TIMESTAMP kvorum_date "%Y-%m-%d" UTC)
kvorum_install_template(kvorum.1 "${kvorum_mandir}/man1")
kvorum_install_template(kvorum.service lib/systemd/system)
kvorum_install_template(kvorum-agent.service lib/systemd/system)
