kvorum_process_test(consul.machines.members SCRIPT members_test.py SECONDS 35 LOAD 2
  LABELS consul long)
