#include "server/client/cluster/message_bundles.h"

#include <utility>

#include "base/bytes.h"
#include "base/feature_level.h"
#include "server/client/delivery/subscribers.h"
#include "server/peer_services.h"
#include "server/session/loop_context.h"

namespace kvorum::server {

void deliver_bundle(Subscribers& subscribers, std::string_view bundle) {
  for (ByteReader reader(bundle); !reader.done();) {
    const bool shard = reader.u8() != 0;
    const std::string_view channel = reader.string();
    const std::string_view text = reader.string();
    if (!reader.ok()) return;
    subscribers.publish(channel, text, shard);
  }
}

void MessageBundles::add(std::string_view channel, std::string_view text, bool shard) {
  constexpr size_t kFullBytes = 64 << 10;
  if (text.size() >= kFullBytes || loop_.feature_level() < kOneServer) {
    send();
    return loop_.node.peers.broadcast(
        peer::PublishedMessage{std::string(channel), std::string(text), shard});
  }
  ByteWriter writer(bundle_);
  writer.u8(shard ? 1 : 0);
  writer.string(channel);
  writer.string(text);
  if (bundle_.size() >= kFullBytes) send();
}

void MessageBundles::send() {
  if (bundle_.empty()) return;
  loop_.node.peers.broadcast(
      peer::PublishedMessage{std::string(kBundleChannel), std::exchange(bundle_, {})});
}

}  // namespace kvorum::server
