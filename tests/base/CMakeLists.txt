file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
kvorum_single_threaded(tests address_ranges bytes checked_lines crc32c event_id feature_level
  file_memory glob key_selection machine_memory parse_number replace_file short_bytes time_text)
kvorum_test(base_test
  SOURCES ${tests}
  DEPENDS kvorum_base
)
# A program of its own, because it replaces the allocator. Sanitizers bring theirs.
if(NOT KVORUM_SANITIZE)
  kvorum_test(allocator_test
    SOURCES allocator/allocator_test.cc ${PROJECT_SOURCE_DIR}/src/allocator.cc
    DEPENDS kvorum_base PkgConfig::JEMALLOC
  )
endif()
