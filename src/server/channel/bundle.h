// A bundle: the messages that the clients of one loop publish in one turn, or those of scripts.
//
//   messages = (shard:u8 channel:bytes text:bytes)*
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/clock.h"

namespace kvorum::server {

// How long messages wait for a member, for a leader or for the applier.
inline constexpr std::chrono::seconds kMessageTimeout{1};

// A bundle of this size is sent before the turn ends.
inline constexpr size_t kFullBundleBytes = 64 << 10;

struct ChannelMessage {
  std::string_view channel;
  std::string_view text;
  bool shard = false;
};

inline void append_message(std::string& messages, const ChannelMessage& message) {
  ByteWriter writer(messages);
  writer.u8(message.shard ? 1 : 0);
  writer.string(message.channel);
  writer.string(message.text);
}

// Stops at a malformed message.
template <class Visit>
void for_each_message(std::string_view messages, const Visit& visit) {
  for (ByteReader reader(messages); !reader.done();) {
    ChannelMessage message;
    message.shard = reader.u8() != 0;
    message.channel = reader.string();
    message.text = reader.string();
    if (!reader.ok()) return;
    visit(message);
  }
}

// The source of the messages of scripts. They are numbered by the index of their entry.
inline constexpr uint64_t kLogSource = 0;

struct BundleId {
  uint64_t source = 0;  // NodeIdentity::run, or kLogSource
  uint64_t number = 0;
};

struct Bundle {
  BundleId id;
  std::string messages;
  Monotonic published_by = Monotonic::max();  // on our clock; never before the true time
  uint64_t follows = 0;                       // the log index whose scripts come first
  bool ordered = true;                        // it waits for the leader's release
};

}  // namespace kvorum::server
