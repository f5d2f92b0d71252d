# They limit the server's memory, which sanitizers multiply.
if(NOT TARGET kvorum OR KVORUM_SANITIZE)
  return()
endif()
kvorum_process_test(costs.sample SCRIPT every_command_test.py SECONDS 70 LOAD 2 LABELS costs long)
foreach(shard 1 2 3 4)
  kvorum_process_test(costs.one_node.${shard} SCRIPT every_command_test.py
    ARGUMENTS --all --shard ${shard}/4 SECONDS 300 TIMEOUT 7200 LOAD 2 LABELS costs release)
  kvorum_process_test(costs.three_members.${shard} SCRIPT every_command_test.py
    ARGUMENTS --all --members 3 --shard ${shard}/4 SECONDS 600 TIMEOUT 10800 LOAD 3
    LABELS costs release)
endforeach()
