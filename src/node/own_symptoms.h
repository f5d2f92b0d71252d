// Looks for the problems that only this node can notice. It waits for nothing. Any thread.
#pragma once

#include "node/certificates.h"
#include "replica/members/symptoms.h"
#include "server/node_services.h"

namespace kvorum::server {

// `serves`: the node has finished its start.
replica::Symptoms own_symptoms(const NodeServices& node, const Certificates& certificates,
                               bool serves);

}  // namespace kvorum::server
