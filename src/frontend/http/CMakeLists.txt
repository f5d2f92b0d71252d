find_package(nlohmann_json REQUIRED)

file(GLOB assets CONFIGURE_DEPENDS dashboard/*.html dashboard/*.css dashboard/*.js)
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/assets.cc)
add_custom_command(OUTPUT ${embedded}
  COMMAND ${CMAKE_COMMAND} "-DASSETS=${assets}" -DOUTPUT=${embedded}
    -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
  DEPENDS ${assets} embed.cmake
  VERBATIM
)
set_source_files_properties(${embedded} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

kvorum_module(kvorum_http
  SOURCES api.cc client.cc conditions.cc cross_site.cc discovery.cc json.cc key_route.cc listings.cc
    metrics_text.cc node_calls.cc registry_scan.cc request_text.cc routes.cc service.cc
    service_pages.cc watch_routes.cc ${embedded}
  DEPENDS kvorum_base kvorum_resp kvorum_net kvorum_client
)
target_link_libraries(kvorum_http PRIVATE nlohmann_json::nlohmann_json)

find_path(UTFCPP_INCLUDE_DIR utf8cpp/utf8.h REQUIRED)
target_include_directories(kvorum_http SYSTEM PUBLIC ${UTFCPP_INCLUDE_DIR})
