# The tests of the checkers and of the proxy need no server, so sanitizer builds do not repeat them.
if(NOT KVORUM_SANITIZE)
  foreach(script elements_test.py events_test.py history_test.py lifetimes_test.py
      linearizability_test.py proxy_test.py queues_test.py sequential_test.py stream_groups_test.py
      waiters_test.py)
    string(REPLACE _test.py "" name ${script})
    set(test ${KVORUM_TEST_PREFIX}cluster.${name})
    add_test(NAME ${test} COMMAND ${KVORUM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script})
    set_tests_properties(${test} PROPERTIES TIMEOUT 300 LABELS cluster)
  endforeach()
endif()

if(NOT TARGET kvorum)
  return()
endif()
# Sanitizer builds use fewer kills, because each takes several times as long. Otherwise
# $KVORUM_KILLS applies as it is set when ctest runs.
set(kills)
if(KVORUM_SANITIZE)
  set(kills KVORUM_KILLS=10)
endif()
kvorum_process_test(cluster.kill9 SCRIPT kill9_test.py TIMEOUT 600 ENVIRONMENT ${kills}
  LABELS cluster)
if(NOT KVORUM_SANITIZE MATCHES thread)  # old formats are read before threads start
  kvorum_process_test(cluster.upgrade SCRIPT upgrade_test.py TIMEOUT 120 LABELS cluster)
  kvorum_process_test(cluster.releases SCRIPT releases/releases_test.py TIMEOUT 300 LABELS cluster)
endif()
if(NOT KVORUM_SANITIZE MATCHES thread)
  # Most of what it finds only shows with the address sanitizer.
  set(seconds)
  if(NOT KVORUM_SANITIZE)
    set(seconds KVORUM_SECONDS=3)
  endif()
  kvorum_process_test(cluster.all_commands SCRIPT all_commands_test.py TIMEOUT 400
    ENVIRONMENT ${seconds} LABELS cluster)
endif()
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(cluster.replies SCRIPT replies_test.py TIMEOUT 300 LABELS cluster)
endif()
kvorum_process_test(cluster.copies SCRIPT copies_test.py TIMEOUT 300 LABELS cluster)
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(cluster.forming SCRIPT forming_test.py TIMEOUT 600 LABELS cluster)
elseif(KVORUM_SANITIZE MATCHES thread)  # these use all threads that share the address book
  kvorum_process_test(cluster.forming SCRIPT forming_test.py ARGUMENTS Moving TIMEOUT 300 LABELS cluster)
endif()
kvorum_process_test(cluster.disk_full SCRIPT disk_full_test.py TIMEOUT 300 LABELS cluster)
if(NOT KVORUM_SANITIZE MATCHES thread)  # the tools have one thread
  kvorum_process_test(cluster.new_history SCRIPT new_history_test.py TIMEOUT 300 LABELS cluster)
endif()
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(cluster.deleting SCRIPT deleting_test.py TIMEOUT 300 LABELS cluster)
  kvorum_process_test(cluster.loading SCRIPT loading_test.py TIMEOUT 300 LABELS cluster)
  kvorum_process_test(cluster.tls SCRIPT tls_test.py TIMEOUT 300 LABELS cluster)
  kvorum_process_test(cluster.users SCRIPT users_test.py TIMEOUT 300 LABELS cluster)
  kvorum_process_test(cluster.scripts SCRIPT scripts_test.py TIMEOUT 300 LABELS cluster)
endif()
# Their time limits assume a fast server. Each of them runs a whole cluster, so one runs at a time.
if(NOT KVORUM_SANITIZE)
  # Loaded before a server's own libraries, to inject faults into its disk and its clock.
  foreach(source disk_faults.cc clock_faults.cc)
    string(REPLACE .cc "" library ${source})
    add_library(${library} SHARED ${source})
    target_link_libraries(${library} PRIVATE kvorum_options ${CMAKE_DL_LIBS})
    set_target_properties(${library} PROPERTIES
      LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  endforeach()
  set(fault_libraries KVORUM_DISK_LIBRARY=$<TARGET_FILE:disk_faults>
    KVORUM_CLOCK_LIBRARY=$<TARGET_FILE:clock_faults>)
  foreach(script blocking_test.py clock_test.py cluster_test.py corruption_test.py
      data_types_test.py disk_fault_test.py journeys_test.py large_collections_test.py
      membership_test.py narrow_links_test.py recovery_test.py tracking_test.py watchers_test.py)
    string(REPLACE _test.py "" name ${script})
    # `tools/test` has time for every kind of fault once; the others look at one subject each.
    set(labels cluster)
    if(NOT name MATCHES "^(cluster|clock|data_types|disk_fault)$")
      list(APPEND labels long)
    endif()
    kvorum_process_test(cluster.${name} SCRIPT ${script} TIMEOUT 900 LABELS ${labels}
      ENVIRONMENT ${fault_libraries})
    set_tests_properties(${KVORUM_TEST_PREFIX}cluster.${name} PROPERTIES RUN_SERIAL TRUE)
  endforeach()
  add_executable(damage_store damage_store.cc)
  target_link_libraries(damage_store PRIVATE kvorum_options kvorum_storage)
  kvorum_process_test(cluster.divergence SCRIPT divergence_test.py TIMEOUT 300 LABELS cluster long
    ENVIRONMENT ${fault_libraries} KVORUM_DAMAGE_STORE=$<TARGET_FILE:damage_store>)
  set_tests_properties(${KVORUM_TEST_PREFIX}cluster.divergence PROPERTIES RUN_SERIAL TRUE)
endif()
