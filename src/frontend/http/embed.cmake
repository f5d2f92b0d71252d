# Writes the functions of assets.h to OUTPUT. Each returns the ASSETS of one kind, concatenated.
set(code "#include \"frontend/http/assets.h\"\n")
foreach(kind html css js)
  set(bytes "")
  foreach(asset ${ASSETS})
    if(asset MATCHES "\\.${kind}$")
      file(READ ${asset} digits HEX)
      string(APPEND bytes "${digits}")
    endif()
  endforeach()
  string(REGEX REPLACE "(..)" "0x\\1,\n" bytes "${bytes}")
  string(APPEND code "std::string_view kvorum::http::dashboard_${kind}() {\n"
    "  static const unsigned char kBytes[] = {${bytes}0};\n"
    "  return {reinterpret_cast<const char*>(kBytes), sizeof(kBytes) - 1};\n}\n")
endforeach()
file(WRITE ${OUTPUT} "${code}")
