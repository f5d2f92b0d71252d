file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
kvorum_single_threaded(tests address_ranges bytes checked_lines crc32c event_id file_memory glob
  key_selection machine_memory parse_number replace_file short_bytes)
kvorum_test(base_test
  SOURCES ${tests}
  DEPENDS kvorum_base
)
