kvorum_module(sim
  SOURCES campaign.cc connections.cc consumers.cc disk.cc faults.cc incidents.cc judge.cc lifetimes.cc members.cc
    machines.cc mutated_commands.cc network.cc node.cc queues.cc random_writes.cc reads.cc scripts.cc sim_store.cc simulation.cc
    watchers.cc workload.cc world.cc writes.cc
    accounts.cc registrations.cc
  DEPENDS kvorum_node kvorum_fault_file_system command_testing
)

add_executable(sim_run run.cc)
target_link_libraries(sim_run PRIVATE sim)

kvorum_test(sim_test SOURCES sim_test.cc sim_store_test.cc DEPENDS sim)
target_compile_definitions(sim_test PRIVATE SIM_SEEDS="${CMAKE_CURRENT_SOURCE_DIR}/seeds.txt")
# Sanitizers would not help to find the deliberate bugs, and would take ten times as long.
if(NOT KVORUM_SANITIZE)
  kvorum_test(sim_bites_test SOURCES sim_bites_test.cc DEPENDS sim TIMEOUT 1500 LABELS long)
endif()
