// What the classes of this folder use of their client loop.
#pragma once

#include "server/session/loop_context.h"

namespace kvorum::server {

class ClusterShare;
class LocalReader;
class Scheduler;
class Subscribers;
class TrackingRedirects;
class WindDown;

struct ClusterParts {
  LoopContext& context;
  Scheduler& scheduler;
  LocalReader& reader;
  Subscribers& subscribers;
  TrackingRedirects& redirects;
  WindDown& wind_down;
  ClusterShare& cluster;
};

}  // namespace kvorum::server
