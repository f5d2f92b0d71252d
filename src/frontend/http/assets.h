// The files of the dashboard. embed.cmake generates these functions.
#pragma once

#include <string_view>

namespace kvorum::http {

std::string_view dashboard_html();
std::string_view dashboard_css();
std::string_view dashboard_js();

}  // namespace kvorum::http
