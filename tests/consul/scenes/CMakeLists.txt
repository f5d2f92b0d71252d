kvorum_process_test(consul.scenes.model SCRIPT scenes_test.py
  ARGUMENTS --sides kvorum --scenes 6 --steps 5 SECONDS 35 LABELS consul long)
kvorum_process_test(consul.scenes.comparison SCRIPT scenes_test.py
  ARGUMENTS --scenes 100 SECONDS 600 LOAD 2 LABELS consul long release)
