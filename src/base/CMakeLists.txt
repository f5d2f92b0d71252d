kvorum_module(kvorum_base
  SOURCES background.cc check.cc checked_lines.cc clock.cc compartment.cc crc32c.cc disk.cc disk_reserve.cc event_id.cc glob.cc growing_area.cc machine_memory.cc replace_file.cc sip_hash.cc string_hash.cc waker.cc stage_thread.cc shared_host.cc
)
# The simulator defines its own check_failed() and die(), so the linker must be able to omit this
# file.
set_source_files_properties(check.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
