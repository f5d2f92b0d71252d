if(NOT TARGET kvorum OR KVORUM_SANITIZE)
  return()
endif()
kvorum_process_test(packaging.install SCRIPT install_test.py LABELS packaging)
kvorum_process_test(packaging.compose SCRIPT compose_test.py LABELS packaging)
kvorum_process_test(packaging.quickstart SCRIPT quickstart_test.py LABELS packaging)
kvorum_process_test(packaging.library SCRIPT library_test.py LABELS packaging long)
kvorum_process_test(packaging.package SCRIPT outside_test.py SECONDS 20 LOAD 2 ARGUMENTS package
  LABELS packaging long)
kvorum_process_test(packaging.unit SCRIPT unit_test.py SECONDS 10 LABELS packaging long)
kvorum_process_test(packaging.load SCRIPT load_test.py SECONDS 15 LABELS packaging long)
kvorum_process_test(packaging.image SCRIPT image_test.py SECONDS 10 LABELS packaging long)
kvorum_process_test(packaging.redis_image SCRIPT redis_image_test.py SECONDS 25
  LABELS packaging long)
kvorum_process_test(packaging.manual SCRIPT manual_test.py SECONDS 45 LOAD 2
  ARGUMENTS SetUp Coverage LABELS packaging long)

# These build everything again, or download a system.
kvorum_process_test(packaging.clone SCRIPT outside_test.py SECONDS 200 LOAD 3
  ARGUMENTS clone LABELS packaging release)
kvorum_process_test(packaging.debian SCRIPT debian_test.py SECONDS 70 LOAD 2
  LABELS packaging release)
kvorum_process_test(packaging.upgrade SCRIPT upgrade_test.py SECONDS 400 LOAD 3 TIMEOUT 3600
  ARGUMENTS 42ff26d7 LABELS packaging release)
kvorum_process_test(packaging.manual_upgrade SCRIPT manual_test.py SECONDS 400 LOAD 3 TIMEOUT 3600
  ARGUMENTS Upgrade LABELS packaging release)

# The fresh systems share this machine's ccache. A hit needs the same compiler and headers, so a
# missing package still fails the build. Only root may add to the cache, so its test runs first.
if(CCACHE_PROGRAM)
  execute_process(COMMAND ${CCACHE_PROGRAM} --get-config cache_dir OUTPUT_VARIABLE ccache_folder
    OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  set(shared_ccache --ccache ${ccache_folder})
endif()
foreach(suite bookworm trixie)
  foreach(user root sudo)
    kvorum_process_test(packaging.${suite}_${user} SCRIPT systems_test.py TIMEOUT 5400
      ARGUMENTS ${suite} ${user} ${shared_ccache} LABELS packaging release)
    # It runs a whole tools/test, whose free ports must not be taken by ours.
    set_tests_properties(packaging.${suite}_${user} PROPERTIES RUN_SERIAL TRUE)
  endforeach()
  set_tests_properties(packaging.${suite}_sudo PROPERTIES DEPENDS packaging.${suite}_root)
endforeach()
