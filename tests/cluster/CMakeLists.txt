# The tests of the checkers and of the proxy need no server, so sanitizer builds do not repeat them.
if(NOT KVORUM_SANITIZE)
  foreach(script connection_order_test.py elements_test.py events_test.py history_test.py
      lifetimes_test.py queues_test.py sequential_test.py stream_groups_test.py waiters_test.py)
    string(REPLACE _test.py "" name ${script})
    kvorum_process_test(cluster.${name} SCRIPT checkers/${script} SECONDS 1 LABELS cluster)
  endforeach()
  kvorum_process_test(cluster.linearizability SCRIPT checkers/linearizability_test.py SECONDS 5
    ARGUMENTS Accepts Rejects Agrees Locality LOAD 2 LABELS cluster long)
  kvorum_process_test(cluster.linearizability_large SCRIPT checkers/linearizability_test.py
    ARGUMENTS Large SECONDS 40 LOAD 2 LABELS cluster release)
  kvorum_process_test(cluster.proxy SCRIPT proxy_test.py LABELS cluster)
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
kvorum_process_test(cluster.kill9 SCRIPT kill9_test.py SECONDS 12 LOAD 2 LABELS cluster
  IN_CI_WITH address thread ENVIRONMENT ${kills})
kvorum_process_test(cluster.copies SCRIPT copies_test.py SECONDS 10 LOAD 2 LABELS cluster
  IN_CI_WITH thread)
kvorum_process_test(cluster.joining SCRIPT joining_test.py SECONDS 30 LABELS cluster long
  IN_CI_WITH thread)
kvorum_process_test(cluster.snapshots SCRIPT snapshots_test.py SECONDS 12 LOAD 2 LABELS cluster
  IN_CI_WITH address)
kvorum_process_test(cluster.shared_commits SCRIPT shared_commits_test.py SECONDS 15 LOAD 2
  LABELS cluster IN_CI_WITH thread)
kvorum_process_test(cluster.scenes SCRIPT scenes_test.py SECONDS 22 LOAD 2 LABELS cluster)
kvorum_process_test(cluster.transaction_messages SCRIPT transaction_messages_test.py LABELS cluster
  IN_CI_WITH address)
kvorum_process_test(cluster.status SCRIPT status_test.py SECONDS 15 LABELS cluster
  IN_CI_WITH thread)
kvorum_process_test(cluster.deleted_waiter SCRIPT deleted_waiter_test.py LABELS cluster)
kvorum_process_test(cluster.expulsion SCRIPT expulsion_test.py SECONDS 30 LABELS cluster)
kvorum_process_test(cluster.audit SCRIPT audit_test.py SECONDS 12 LABELS cluster
  IN_CI_WITH thread)
kvorum_process_test(cluster.certificate_login SCRIPT certificate_login_test.py LABELS cluster
  IN_CI_WITH address)
kvorum_process_test(cluster.ranges SCRIPT ranges_test.py LABELS cluster IN_CI_WITH address)
kvorum_process_test(cluster.salvage SCRIPT salvage_test.py SECONDS 8 LABELS cluster
  IN_CI_WITH address)
kvorum_process_test(cluster.disk_full SCRIPT disk_full_test.py SECONDS 6 LOAD 2 LABELS cluster
  IN_CI_WITH address)
set(classes)
if(KVORUM_SANITIZE)  # shadow memory does not fit the cap of LittleMemory
  set(classes FullDisks OtherFiles SmallVolumes)
endif()
kvorum_process_test(cluster.own_disk SCRIPT own_disk_test.py ARGUMENTS ${classes} SECONDS 15
  LABELS cluster long)
kvorum_process_test(cluster.btrfs SCRIPT btrfs_test.py SECONDS 40 LABELS cluster release)
kvorum_process_test(cluster.eviction_policies SCRIPT eviction/policies_test.py SECONDS 12 LOAD 2
  LABELS cluster IN_CI_WITH address)
kvorum_process_test(cluster.eviction_members SCRIPT eviction/members_test.py SECONDS 15
  LABELS cluster)
kvorum_process_test(cluster.eviction_sizes SCRIPT eviction/sizes_test.py LABELS cluster)
kvorum_process_test(cluster.eviction_small_disk SCRIPT eviction/small_disk_test.py SECONDS 10 LOAD 2
  LABELS cluster long)
kvorum_process_test(cluster.eviction_history SCRIPT eviction/history_test.py LABELS cluster)
# Old formats are read before threads start, and the tools have one thread.
if(NOT KVORUM_SANITIZE MATCHES thread)
  kvorum_process_test(cluster.upgrade SCRIPT upgrade_test.py LABELS cluster IN_CI_WITH address)
  kvorum_process_test(cluster.releases SCRIPT releases/releases_test.py SECONDS 6 LABELS cluster
    IN_CI_WITH address)
  kvorum_process_test(cluster.released_copies SCRIPT releases/copies_test.py
    SECONDS 10 LABELS cluster)
  kvorum_process_test(cluster.released_cluster SCRIPT releases/cluster_test.py
    SECONDS 10 LABELS cluster)
  kvorum_process_test(cluster.released_postponed SCRIPT releases/postponed_test.py
    SECONDS 10 LABELS cluster)
  kvorum_process_test(cluster.released_agent_state SCRIPT releases/agent_state_test.py
    SECONDS 10 LABELS cluster)
  kvorum_process_test(cluster.eviction_upgrade SCRIPT releases/eviction_test.py SECONDS 8
    LABELS cluster)
  kvorum_process_test(cluster.new_history SCRIPT new_history_test.py SECONDS 10 LABELS cluster long)
endif()
if(KVORUM_SANITIZE MATCHES thread)  # these use all threads that share the address book
  kvorum_process_test(cluster.forming SCRIPT forming_test.py ARGUMENTS Moving SECONDS 8
    LABELS cluster IN_CI_WITH thread)
elseif(KVORUM_SANITIZE)  # most of what it finds only shows with the address sanitizer
  kvorum_process_test(cluster.all_commands SCRIPT all_commands_test.py SECONDS 10 LOAD 3
    LABELS cluster IN_CI_WITH address)
endif()
if(KVORUM_SANITIZE)
  kvorum_process_test(cluster.takeover SCRIPT takeover_test.py SECONDS 20 LOAD 2 LABELS cluster
    ARGUMENTS Takeover.test_the_most_advanced_member_leads_and_the_old_site_stops)
  return()
endif()

# Loaded before a server's own libraries, to inject faults into its disk and its clock.
foreach(source disk_faults.cc clock_faults.cc largest/plain_files.cc pacing/paced_clock.cc)
  get_filename_component(library ${source} NAME_WE)
  add_library(${library} SHARED ${source})
  target_link_libraries(${library} PRIVATE kvorum_options ${CMAKE_DL_LIBS})
  set_target_properties(${library} PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
endforeach()
set(fault_libraries KVORUM_DISK_LIBRARY=$<TARGET_FILE:disk_faults>
  KVORUM_CLOCK_LIBRARY=$<TARGET_FILE:clock_faults>)
add_executable(damage_store damage_store.cc)
target_link_libraries(damage_store PRIVATE kvorum_options kvorum_storage)

kvorum_process_test(cluster.grace SCRIPT grace_test.py SECONDS 30 LABELS cluster long
  ENVIRONMENT ${fault_libraries})

kvorum_process_test(cluster.all_commands SCRIPT all_commands_test.py SECONDS 6 LOAD 3 LABELS cluster
  ENVIRONMENT KVORUM_SECONDS=3)
kvorum_process_test(cluster.blocking SCRIPT blocking_test.py SECONDS 6 LOAD 2 LABELS cluster)
kvorum_process_test(cluster.clock SCRIPT clock_test.py SECONDS 35 LABELS cluster long
  ENVIRONMENT ${fault_libraries})
kvorum_process_test(cluster.cluster SCRIPT cluster_test.py SECONDS 50 LOAD 3 LABELS cluster)
kvorum_process_test(cluster.data_types SCRIPT data_types_test.py SECONDS 10 LOAD 3 LABELS cluster)
kvorum_process_test(cluster.databases SCRIPT databases_test.py SECONDS 15 LOAD 2
  LABELS cluster long)
kvorum_process_test(cluster.disk_fault SCRIPT disk_fault_test.py SECONDS 40 LOAD 2
  LABELS cluster long ENVIRONMENT ${fault_libraries})
kvorum_process_test(cluster.messages SCRIPT messages_test.py SECONDS 15 LOAD 2 LABELS cluster long)
kvorum_process_test(cluster.one_server SCRIPT one_server_test.py SECONDS 30 LABELS cluster long)
kvorum_process_test(cluster.pipelines SCRIPT pipelines_test.py SECONDS 12 LOAD 2
  LABELS cluster long)
kvorum_process_test(cluster.pipeline_timeouts SCRIPT pipeline_timeouts_test.py SECONDS 50
  LABELS cluster long)
kvorum_process_test(cluster.planned_stop SCRIPT planned_stop_test.py SECONDS 12 LABELS cluster)
kvorum_process_test(cluster.redirect SCRIPT redirect_test.py SECONDS 10 LABELS cluster)
kvorum_process_test(cluster.replies SCRIPT replies_test.py SECONDS 8 LOAD 2 LABELS cluster long)
kvorum_process_test(cluster.scripts SCRIPT scripts_test.py SECONDS 14 LOAD 2 LABELS cluster long)
kvorum_process_test(cluster.tls SCRIPT tls_test.py SECONDS 10 LABELS cluster)
kvorum_process_test(cluster.users SCRIPT users_test.py SECONDS 8 LABELS cluster)
kvorum_process_test(cluster.revocation SCRIPT revocation_test.py SECONDS 25 LABELS cluster long)
kvorum_process_test(cluster.password SCRIPT password_test.py SECONDS 30 LABELS cluster long)
kvorum_process_test(cluster.settings SCRIPT settings/examples_test.py SECONDS 10 LABELS cluster)
kvorum_process_test(cluster.settings_random SCRIPT settings/random_test.py SECONDS 15
  LABELS cluster long)
kvorum_process_test(cluster.settings_random_long SCRIPT settings/random_test.py SECONDS 500
  TIMEOUT 1800 LABELS cluster release ENVIRONMENT KVORUM_STEPS=500)
kvorum_process_test(cluster.peer_secret SCRIPT peer_secret_test.py SECONDS 10 LABELS cluster long)
kvorum_process_test(cluster.key_choice SCRIPT key_choice_test.py SECONDS 8 LABELS cluster long)
kvorum_process_test(cluster.waiting_order SCRIPT waiting_order_test.py SECONDS 8
  LABELS cluster long)

kvorum_process_test(cluster.any_size SCRIPT any_size_test.py SECONDS 90 LOAD 3 LABELS cluster long)
kvorum_process_test(cluster.corruption SCRIPT corruption_test.py SECONDS 35 LOAD 2
  LABELS cluster long)
kvorum_process_test(cluster.damage SCRIPT damage_test.py SECONDS 150 LABELS cluster long
  IN_CI_WITH address)
kvorum_process_test(cluster.deleting SCRIPT deleting_test.py SECONDS 85 LABELS cluster long)
kvorum_process_test(cluster.divergence SCRIPT divergence_test.py SECONDS 15 LABELS cluster long
  ENVIRONMENT ${fault_libraries} KVORUM_DAMAGE_STORE=$<TARGET_FILE:damage_store>)
kvorum_process_test(cluster.full_follower SCRIPT full_follower_test.py SECONDS 130
  LABELS cluster long)
kvorum_process_test(cluster.forming SCRIPT forming_test.py SECONDS 45 LABELS cluster long)
kvorum_process_test(cluster.journeys SCRIPT journeys_test.py SECONDS 20 LABELS cluster long)
kvorum_process_test(cluster.large_collections SCRIPT large_collections_test.py SECONDS 22 LOAD 2
  LABELS cluster long)
kvorum_process_test(cluster.largest_values SCRIPT largest/largest_values_test.py SECONDS 70 LOAD 2
  LABELS cluster long)
kvorum_process_test(cluster.largest_values_all SCRIPT largest/largest_values_test.py SECONDS 500
  TIMEOUT 2400 LOAD 3 LABELS cluster release ENVIRONMENT KVORUM_ALL_CASES=1)
kvorum_process_test(cluster.largest_requests SCRIPT largest/largest_requests_test.py SECONDS 40
  LOAD 2 LABELS cluster long)
kvorum_process_test(cluster.working_memory SCRIPT largest/working_memory_test.py SECONDS 15
  LOAD 2 LABELS cluster long)
kvorum_process_test(cluster.headroom SCRIPT largest/headroom_test.py SECONDS 60
  LABELS cluster long)
kvorum_process_test(cluster.loading SCRIPT loading_test.py SECONDS 15 LOAD 2 LABELS cluster long)
kvorum_process_test(cluster.loading_subscribers SCRIPT loading_subscribers_test.py SECONDS 25 LOAD 2
  LABELS cluster long)
kvorum_process_test(cluster.membership SCRIPT membership_test.py SECONDS 70 LOAD 2
  LABELS cluster long)
kvorum_process_test(cluster.pacer SCRIPT pacing/pacer_test.py LOAD 3 LABELS cluster long)
kvorum_process_test(cluster.narrow_links SCRIPT narrow_links_test.py SECONDS 28 LOAD 3
  LABELS cluster long)
kvorum_process_test(cluster.recovery SCRIPT recovery_test.py SECONDS 20 LABELS cluster long)
kvorum_process_test(cluster.redo SCRIPT redo_test.py SECONDS 20 LOAD 3 LABELS cluster long)
kvorum_process_test(cluster.rivals SCRIPT rivals_test.py SECONDS 35 LABELS cluster long)
kvorum_process_test(cluster.secrets SCRIPT secrets_test.py LABELS cluster IN_CI_WITH address)
kvorum_process_test(cluster.versions SCRIPT versions_test.py LABELS cluster IN_CI_WITH address)
kvorum_process_test(cluster.sites SCRIPT sites_test.py SECONDS 45 LOAD 3 LABELS cluster long)
kvorum_process_test(cluster.space SCRIPT space_test.py SECONDS 80 TIMEOUT 10800 LOAD 2
  LABELS cluster long)
kvorum_process_test(cluster.state_watch SCRIPT state_watch_test.py SECONDS 8 LOAD 2 LABELS cluster)
kvorum_process_test(cluster.takeover SCRIPT takeover_test.py SECONDS 110 LABELS cluster long)
kvorum_process_test(cluster.tracking SCRIPT tracking_test.py SECONDS 14 LOAD 2 LABELS cluster long)
kvorum_process_test(cluster.watch_ahead SCRIPT watch_ahead_test.py LABELS cluster
  IN_CI_WITH address)
kvorum_process_test(cluster.watchers SCRIPT watchers_test.py SECONDS 30 LOAD 3 LABELS cluster long)

add_library(crossing_faults SHARED crossing/calls.cc crossing/journal.cc crossing/rules.cc)
target_link_libraries(crossing_faults PRIVATE kvorum_options ${CMAKE_DL_LIBS})
# Fortified headers define some of the functions that the library replaces.
set_source_files_properties(crossing/calls.cc PROPERTIES COMPILE_OPTIONS -U_FORTIFY_SOURCE)
set_target_properties(crossing_faults PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
set(crossing_library KVORUM_CROSSING_LIBRARY=$<TARGET_FILE:crossing_faults>)
kvorum_process_test(cluster.crossing_machine SCRIPT crossing/machine_test.py SECONDS 2
  LABELS cluster ENVIRONMENT ${crossing_library})
kvorum_process_test(cluster.crossing SCRIPT crossing/crossing_test.py SECONDS 100 LOAD 4
  LABELS cluster long ENVIRONMENT ${crossing_library})
kvorum_process_test(cluster.crossing_all SCRIPT crossing/crossing_test.py ARGUMENTS --all
  SECONDS 600 LOAD 4 TIMEOUT 3600 LABELS cluster release ENVIRONMENT ${crossing_library})
kvorum_process_test(cluster.crossing_threads SCRIPT crossing/crossing_test.py ARGUMENTS --all
  SECONDS 600 LOAD 4 TIMEOUT 3600 LABELS cluster release
  ENVIRONMENT ${crossing_library} KVORUM_IO_THREADS=4)
kvorum_process_test(cluster.crash_points SCRIPT crossing/crash_points_test.py SECONDS 20 LOAD 2
  LABELS cluster long ENVIRONMENT ${crossing_library})
kvorum_process_test(cluster.crash_points_all SCRIPT crossing/crash_points_test.py ARGUMENTS --all
  SECONDS 1000 LOAD 2 TIMEOUT 5400 LABELS cluster release ENVIRONMENT ${crossing_library})
kvorum_process_test(cluster.unsynced_names SCRIPT crossing/unsynced_names_test.py SECONDS 10
  LABELS cluster long ENVIRONMENT ${crossing_library})
