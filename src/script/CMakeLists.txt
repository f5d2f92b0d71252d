# Debian's static libraries become one object file. In it, calls of these functions go to
# kvorum_lua_<name> instead (lua_*.cc). The rest of the program is not affected.
set(redirected
  malloc realloc free memcpy memcmp strcoll strtod strtoul __isoc23_strtoul __sprintf_chk
  __longjmp_chk fpconv_g_fmt lua_next lua_rawgeti lua_topointer lua_tointeger luaL_addlstring
  strlen strchr strcspn luaL_pushresult lua_lessthan lua_getinfo lua_getstack lua_resume
  luaH_get luaH_getn luaH_getnum luaH_getstr luaH_next luaH_set luaH_setnum luaH_setstr
  luaS_newlstr luaC_step luaC_fullgc luaD_call luaD_precall luaD_poscall luaF_findupval
  luaG_typeerror luaG_aritherror luaG_concaterror lua_setmetatable
  luaD_pcall luaG_errormsg luaG_runerror
  stdin stdout stderr acos asin atan atan2 cos cosh exp fmod log log10 pow sin sinh tan tanh)
# The libraries io, os, package and debug are not even linked.
set(opened base string table math cjson bit)

find_path(LUA_INCLUDE lua5.1/lua.hpp REQUIRED)
foreach(name lua5.1-cjson lua5.1-bitop lua5.1)
  find_library(ARCHIVE_${name} lib${name}.a REQUIRED)
  list(APPEND archives ${ARCHIVE_${name}})
endforeach()
list(TRANSFORM opened PREPEND --undefined=luaopen_)
list(TRANSFORM redirected PREPEND --wrap= OUTPUT_VARIABLE wraps)
list(TRANSFORM redirected REPLACE "^(_*)(.+)$" "--redefine-sym=__wrap_\\1\\2=kvorum_lua_\\2"
  OUTPUT_VARIABLE renames)
find_program(GNU_LINKER ld.bfd REQUIRED)  # LLVM's linker refuses to link nothing but archives
add_custom_command(OUTPUT lua.o
  COMMAND ${GNU_LINKER} -r -o lua.o ${opened} ${wraps} ${archives}
  COMMAND ${CMAKE_OBJCOPY} ${renames} lua.o
  DEPENDS ${archives} VERBATIM)

file(GLOB sources CONFIGURE_DEPENDS *.cc libraries/*.cc)
kvorum_module(kvorum_script
  SOURCES ${sources} ${CMAKE_CURRENT_BINARY_DIR}/lua.o
  DEPENDS kvorum_command PkgConfig::LIBCRYPTO PkgConfig::MPFR)
target_include_directories(kvorum_script SYSTEM PRIVATE ${LUA_INCLUDE}/lua5.1)
