// What the classes of this folder use of their client loop.
#pragma once

#include "server/session/loop_context.h"

namespace kvorum::server {

class ClusterShare;
class LocalReader;
class Scheduler;
class Subscribers;
class TrackingRedirects;
class ConnectionDrain;

struct ClusterParts {
  LoopContext& context;
  Scheduler& scheduler;
  LocalReader& reader;
  Subscribers& subscribers;
  TrackingRedirects& redirects;
  ConnectionDrain& connection_drain;
  ClusterShare& cluster;
};

}  // namespace kvorum::server
