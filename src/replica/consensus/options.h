// The options of the raft stage. Its parts share one copy, which may change while the node runs.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace kvorum::replica {

struct RaftStageOptions {
  std::chrono::milliseconds tick{10};
  // How often a node that does not lead asks how current its state is.
  std::chrono::milliseconds freshness_interval{50};
  // How long a write waits for a leader before it is refused, and how long its result may stay
  // open.
  std::chrono::milliseconds request_timeout{5000};
  // A forwarded batch that is not executed within this time is sent again, and so is a request for
  // a read index that has no answer.
  std::chrono::milliseconds resend{1000};
  // How long to wait for the leader's answer to a question.
  std::chrono::milliseconds question_timeout{500};
  // How long a change of the cluster may take.
  std::chrono::milliseconds change_timeout{60'000};
  uint64_t expire_batch_max = 1000;    // due keys removed by one entry
  uint64_t value_bytes_max = 8 << 20;  // the limit in the stage's own entries
  // How much event history a leader has the state machine keep.
  uint64_t history_bytes_max = 0;
  uint64_t history_age_max_ms = 0;
  // A state that has never had a history gets one only at a level that does not record all values.
  bool replaces_redis = false;
  // Keeps the feature level from rising, so that an upgrade can be rolled back.
  bool hold_feature_level = false;
  // How often members compare their states; 0: only on request.
  std::chrono::milliseconds check_interval{0};
  // See raft::CoreOptions::disk_stall_ticks; 0: a leader with a slow disk stays.
  std::chrono::milliseconds disk_stall{0};
  // The most time that keys with these prefixes get to renew after an outage; 0: none.
  std::chrono::milliseconds grace{0};
  std::vector<std::string> grace_prefixes{};
};

}  // namespace kvorum::replica
