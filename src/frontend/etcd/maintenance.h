// The bodies of the responses to Status and Alarm. kvorum stores no alarms: they show the state of
// the member that is asked, and end by themselves. Any thread.
#pragma once

#include <string>

#include "frontend/etcd/backend.h"

namespace kvorum::etcd {

// Clients choose their behaviour by it. Kubernetes needs 3.5.13 for consistent reads from its
// cache, and Patroni only parses digits.
inline constexpr std::string_view kApiVersion = "3.6.0";

std::string status_fields(const Header& own, const Backend::Health& health, const Summary& summary);
std::string alarm_fields(const Header& own, const Backend::Health& health,
                         AlarmRequest::Type wanted);

}  // namespace kvorum::etcd
