// What makes a well-formed request invalid, whatever the data are. If a request has several faults,
// these report the one that etcd reports. Any thread.
#pragma once

#include <optional>

#include "etcd/requests.h"

namespace kvorum::etcd {

std::optional<Fault> fault_of(const RangeRequest& request);
std::optional<Fault> fault_of(const PutRequest& request);
std::optional<Fault> fault_of(const DeleteRequest& request);
std::optional<Fault> fault_of(const TxnRequest& request);
std::optional<Fault> fault_of(const GrantRequest& request);

}  // namespace kvorum::etcd
