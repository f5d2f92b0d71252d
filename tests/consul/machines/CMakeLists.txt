kvorum_process_test(consul.machines.members SCRIPT members_test.py SECONDS 35 LOAD 2
  LABELS consul long)
kvorum_process_test(consul.machines.agents SCRIPT agents_test.py SECONDS 35 LOAD 2
  LABELS consul long)
foreach(program Nomad OpenTofu Vault RabbitMq HaProxy)
  string(TOLOWER ${program} name)
  kvorum_process_test(consul.machines.${name} SCRIPT programs_test.py ARGUMENTS ${program}
    SECONDS 110 LOAD 3 LABELS consul release)
endforeach()
