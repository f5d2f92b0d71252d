# Defines kvorum::kvorum, the shared library, and kvorum::static, which also needs the development
# packages of the libraries that kvorum uses.

# If this file was found through the link /lib, the headers are still in /usr/include.
get_filename_component(_kvorum_folder "${CMAKE_CURRENT_LIST_DIR}" REALPATH)
include("${_kvorum_folder}/kvorum-targets.cmake")
unset(_kvorum_folder)
