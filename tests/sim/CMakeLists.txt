file(GLOB fleet CONFIGURE_DEPENDS fleet/*.cc)
kvorum_module(sim_fleet SOURCES world.cc ${fleet} DEPENDS kvorum_identity)
file(GLOB parts CONFIGURE_DEPENDS cache/*.cc clients/*.cc cluster/*.cc etcd/*.cc)
kvorum_module(sim
  SOURCES campaign.cc faults.cc incidents.cc judge.cc simulation.cc sites.cc ${parts}
  DEPENDS sim_fleet kvorum_node kvorum_fault_file_system command_testing
)

add_executable(sim_run run.cc)
target_link_libraries(sim_run PRIVATE sim)
kvorum_compile_as(sim_run test)

kvorum_test(sim_test SOURCES sim_test.cc sim_store_test.cc DEPENDS sim TIMEOUT 1800)
target_compile_definitions(sim_test PRIVATE SIM_SEEDS="${CMAKE_CURRENT_SOURCE_DIR}/seeds.txt")
kvorum_costly_cases(sim_test)
kvorum_sanitize_for_release(sim_test)
# Sanitizers would not help to find the deliberate bugs, and would take ten times as long.
if(NOT KVORUM_SANITIZE)
  kvorum_test(sim_bites_test SOURCES sim_bites_test.cc DEPENDS sim TIMEOUT 1500 LABELS release)
  target_compile_definitions(sim_bites_test PRIVATE SIM_BITES="${CMAKE_CURRENT_SOURCE_DIR}/bites.txt"
    SIM_BITES_FOUND="${CMAKE_CURRENT_BINARY_DIR}/bites.txt")
endif()
