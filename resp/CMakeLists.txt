kvorum_module(kvorum_resp HOT
  SOURCES quoting.cc real_text.cc reply_writer.cc request_parser.cc upcoming_keys.cc reply_parser.cc
  DEPENDS kvorum_base
)
