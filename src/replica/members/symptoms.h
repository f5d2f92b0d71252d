// Symptoms: the problems that only a node itself can notice. It tells the leader, whose report on
// the members carries them to every node. server/health explains them to people.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::replica {

// The numbers travel between members, so new ones are appended.
enum class Symptom : uint8_t {
  kNotReady,
  kWritesRefused,
  kDiskLow,
  kStoreDamaged,
  kLostWrites,
  kRivalClusters,
  kPeerPortClosed,
  kAuditFailing,
  kCertificateExpires,
  kTooManyClients,
  kKeysUnreadable,
};

inline constexpr std::array<std::string_view, 11> kSymptomNames{
    "not_ready",           "writes_refused",   "disk_low",         "store_damaged",
    "lost_writes",         "rival_clusters",   "peer_port_closed", "audit_failing",
    "certificate_expires", "too_many_clients", "keys_unreadable"};

struct Symptoms {
  void set(Symptom symptom, bool present) {
    if (present) bits |= uint64_t{1} << static_cast<unsigned>(symptom);
  }
  // Separated by commas. Those of a later version are left out.
  std::string names() const {
    std::string text;
    for (size_t i = 0; i < kSymptomNames.size(); ++i) {
      if ((bits >> i & 1) != 0) text.append(text.empty() ? "" : ",").append(kSymptomNames[i]);
    }
    return text;
  }

  uint64_t bits = 0;
};

}  // namespace kvorum::replica
