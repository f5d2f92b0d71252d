#include "cli/import/etcd/view.h"

#include "grpc/message_view.h"

namespace kvorum::import::etcd {

Result<KeyValue> KeyValue::parse(std::string_view bytes) {
  const auto message = grpc::MessageView::parse(bytes);
  if (!message) return tl::unexpected(message.error());
  const KeyValue pair{.key = message->bytes(1),
                      .value = message->bytes(5),
                      .create_revision = message->number(2),
                      .revision = message->number(3),
                      .version = message->number(4),
                      .lease = message->number(6)};
  if (pair.key.empty()) return fail("a key has no name");
  return pair;
}

}  // namespace kvorum::import::etcd
