if(NOT TARGET kvorum)
  return()
endif()
kvorum_process_test(consul.kv SCRIPT kv_test.py SECONDS 15 LABELS consul long
  IN_CI_WITH address thread)
kvorum_process_test(consul.kv_libraries SCRIPT kv_libraries_test.py SECONDS 10 LABELS consul long)
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(consul.kv_libraries_control SCRIPT kv_libraries_test.py
    ARGUMENTS --real-consul LABELS consul release)
  kvorum_process_test(consul.kv_comparison SCRIPT kv_comparison_test.py SECONDS 40
    LABELS consul release)
  kvorum_process_test(consul.command SCRIPT consul_command_test.py SECONDS 15 LABELS consul release)
  kvorum_process_test(consul.command_control SCRIPT consul_command_test.py
    ARGUMENTS --real-consul SECONDS 10 LABELS consul release)
  kvorum_process_test(consul.patroni SCRIPT patroni_test.py SECONDS 80 LABELS consul release)
endif()
kvorum_process_test(consul.port SCRIPT port_test.py SECONDS 12 LABELS consul long
  IN_CI_WITH address thread)
kvorum_process_test(consul.sizes SCRIPT sizes_test.py SECONDS 10 LABELS consul long)
kvorum_process_test(consul.metrics SCRIPT metrics_test.py LABELS consul IN_CI_WITH thread)
kvorum_process_test(consul.import SCRIPT import_test.py LABELS consul)
kvorum_process_test(consul.flush SCRIPT flush_test.py SECONDS 8 LABELS consul)
kvorum_process_test(consul.agent SCRIPT agent_test.py SECONDS 55 LABELS consul long)
kvorum_process_test(consul.agent_settings SCRIPT agent_settings_test.py SECONDS 70
  LABELS consul long)
kvorum_process_test(consul.agent_life SCRIPT agent_life_test.py SECONDS 50 LABELS consul long)
kvorum_process_test(consul.restart SCRIPT restart_test.py SECONDS 12 LABELS consul long)
kvorum_process_test(consul.rollback SCRIPT rollback_test.py SECONDS 30 LABELS consul long)

kvorum_test(consul_nodes_test SOURCES departed_nodes_test.cc own_nodes_test.cc
  DEPENDS kvorum_consul)
kvorum_test(consul_remote_callers_test SOURCES remote_callers_test.cc DEPENDS kvorum_consul)
kvorum_process_test(consul.registry SCRIPT registry_test.py LABELS consul IN_CI_WITH address thread)
kvorum_process_test(consul.registry_failover SCRIPT registry_failover_test.py SECONDS 20
  LABELS consul long)
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(consul.registry_compare SCRIPT registry_compare_test.py SECONDS 10
    LABELS consul long release)
  kvorum_process_test(consul.discovery SCRIPT discovery_test.py SECONDS 45
    LABELS consul long release)
endif()

if(NOT KVORUM_SANITIZE)
  add_subdirectory(machines)
  add_subdirectory(scenes)
endif()
kvorum_process_test(consul.registry_parity SCRIPT registry_parity_test.py SECONDS 10
  LABELS consul long)
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(consul.registry_parity_control SCRIPT registry_parity_test.py
    ARGUMENTS --real-consul SECONDS 30 LABELS consul long release)
  kvorum_process_test(consul.random_comparison SCRIPT random_comparison_test.py SECONDS 120
    LABELS consul long release)
endif()
