#include "frontend/etcd/range_chunks.h"

#include <utility>

#include "etcd/commands.h"
#include "etcd/messages.h"
#include "grpc/protobuf.h"

namespace kvorum::etcd {

namespace {

// With one more key, that is below the 4 MiB that clients take by default.
constexpr size_t kChunkBytes = 512 << 10;

// The first keys that have at least kChunkBytes, or all fields.
std::string_view first_chunk_of(std::string_view fields) {
  size_t bytes = 0;
  const bool is_all = grpc::for_each_field(fields, [&](const grpc::Field& each) {
    if (each.tag != field::range::kKvs) return true;
    bytes += grpc::MessageWriter::nested_size(each.tag, each.bytes.size());
    return bytes < kChunkBytes;
  });
  return is_all ? fields : fields.substr(0, bytes);
}

}  // namespace

RangeChunks::RangeChunks(grpc::Call& call, Link& slices, Counters& counters, std::string head,
                         Body body)
    : call_(call),
      slices_(slices),
      counters_(counters),
      head_(std::move(head)),
      body_(std::move(body)) {}

void RangeChunks::send(std::string_view head, std::string_view fields) {
  std::string front;
  grpc::MessageWriter(front).begin_nested(field::range_stream::kResponse,
                                          head.size() + fields.size());
  front.append(head);
  call_.begin_message(front.size() + fields.size());
  call_.write(std::string_view(front));
  call_.write(fields);
}

void RangeChunks::send_next() {
  if (slice_) return;
  const Body::Run* run = body_.runs().empty() ? nullptr : &body_.runs().front();
  const bool lacks_slices = run != nullptr && id_bytes_ < run->ids.size();
  const std::string_view literal = std::string_view(body_.literal())
                                       .substr(0, lacks_slices ? run->offset : std::string::npos)
                                       .substr(literal_bytes_);
  if (lacks_slices && literal.empty()) {
    const SliceQuery query{run->tag, run->form, revision_before_,
                           std::string_view(run->ids).substr(id_bytes_, SliceQuery::kIdBytesMax)};
    slice_ = slices_.ask(kSlice, query.encode(), [this](const Reply& reply) { on_slice(reply); });
    return;
  }
  const std::string_view chunk = first_chunk_of(literal);
  literal_bytes_ += chunk.size();
  const bool is_last = !lacks_slices && chunk.size() == literal.size();
  send(is_last ? std::string_view(head_) : "", chunk);
  is_last ? call_.finish({}) : call_.want_drained();
}

void RangeChunks::on_slice(const Reply& reply) {
  slice_.reset();
  if (!reply) return call_.finish(counters_.counted(status_of(reply.error())));
  const Slice slice = Slice::decode(*reply).value();
  id_bytes_ += slice.id_bytes;
  revision_before_ = slice.last_revision;
  send({}, slice.fields);
  call_.want_drained();
}

}  // namespace kvorum::etcd
