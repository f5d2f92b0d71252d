# Labels: `tools/test` leaves `long` to `tools/test --all`, which leaves `release` to `--release`.
set(modules base resp config raft storage net command state rdb script peer replica client server node
  fuzz tidy sim clients programs cluster
  topology hostile http dns cli import maintenance embedded docs packaging process)
if(KVORUM_SANITIZE MATCHES thread)
  list(REMOVE_ITEM modules resp config state rdb script fuzz sim)  # no thread there, nothing to find
endif()
foreach(module ${modules})
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${module}/CMakeLists.txt)
    add_subdirectory(${module})
  endif()
endforeach()
