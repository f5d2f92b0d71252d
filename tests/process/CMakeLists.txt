# The server as a process: its signals, its limits, and the scripts in tools/ that start it.
if(NOT TARGET kvorum)
  return()
endif()
kvorum_process_test(process.signals SCRIPT signals_test.py LABELS process IN_CI_WITH thread)
kvorum_process_test(process.log_output SCRIPT log_output_test.py SECONDS 10 LABELS process long
  IN_CI_WITH thread)
# Sanitizers map terabytes, and have nothing to find in scripts.
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(process.limits SCRIPT limits_test.py LABELS process)
  kvorum_process_test(process.extreme_options SCRIPT extreme_options_test.py SECONDS 35
    LABELS process release)
  kvorum_process_test(process.relative_paths SCRIPT relative_paths_test.py LABELS process)
  kvorum_process_test(process.version SCRIPT version_test.py LABELS process)
  kvorum_process_test(process.release_run SCRIPT release_run_test.py LABELS process long)
  kvorum_process_test(process.priorities SCRIPT priorities_test.py LOAD 3 LABELS process)
  kvorum_process_test(process.tools SCRIPT tools_test.py SECONDS 10 LABELS process long)
  kvorum_process_test(process.torture SCRIPT ../../tools/torture SECONDS 330 LOAD 3
    LABELS process release)
  kvorum_process_test(process.torture_threads SCRIPT ../../tools/torture ARGUMENTS --io-threads 4
    SECONDS 330 LOAD 3 LABELS process release)
endif()
