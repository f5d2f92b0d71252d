#include "peer/snapshot_receiver.h"

#include <poll.h>
#include <pthread.h>

#include <algorithm>
#include <utility>

#include "base/background.h"
#include "base/compartment.h"
#include "base/crc32c.h"
#include "peer/codec.h"
#include "peer/snapshot_protocol.h"

namespace kvorum::peer {

namespace {

constexpr uint64_t kVerifyCacheBytes = uint64_t{64} << 20;
// Time for the other side to read its last line.
constexpr std::chrono::milliseconds kFarewell{2000};
constexpr size_t kLeavingMax = 16;
constexpr Monotonic kNever = Monotonic::max();

Result<storage::AppliedState> verify_store(const std::string& folder) {
  return storage::Store::verify(folder, kVerifyCacheBytes);
}

}  // namespace

SnapshotReceiver::SnapshotReceiver(const std::string& data_folder, Install install,
                                   SnapshotReceiverOptions options)
    : path_(data_folder + "/incoming"), install_(std::move(install)), options_(std::move(options)) {
  if (!options_.verify) options_.verify = verify_store;
  SnapshotFolder::remove(path_);
  thread_ = start_thread([this] { run(); }, Stack::kShallow);
  pthread_setname_np(thread_.native_handle(), "snapshot-in");
}

void SnapshotReceiver::receive(raft::NodeId from, net::Socket socket, std::string already_read) {
  arrivals_.post({from, std::move(socket), std::move(already_read)});
}

void SnapshotReceiver::stop() {
  if (!thread_.joinable()) return;
  stopping_.store(true);
  waker_.wake();
  thread_.join();
}

void SnapshotReceiver::run() {
  keep_pace(Pace::kYielding);
  std::vector<Arrival> inbox;
  while (!stopping_.load()) {
    // Read from the sender first, because it may be about to be dropped for its silence.
    serve();
    see_off();
    arrivals_.drain(inbox);
    for (Arrival& arrival : inbox) admit(arrival);
    inbox.clear();
    receiving_.store(sender_.has_value());
    wait();
  }
  discard();
}

void SnapshotReceiver::wait() {
  std::vector<pollfd> entries{{waker_.fd(), POLLIN, 0}};
  if (sender_) entries.push_back({sender_->socket->fd(), sender_->socket->events(), 0});
  for (const Leaving& leaving : leaving_) {
    entries.push_back({leaving.socket->fd(), leaving.socket->events(), 0});
  }
  constexpr Monotonic kOnceMax = std::chrono::minutes(1);
  const Monotonic left = std::clamp(next_deadline() - clock_.monotonic(), Monotonic(0), kOnceMax);
  waker_.prepare_sleep();
  const bool busy = stopping_.load() || !arrivals_.empty();
  const auto ms = std::chrono::ceil<std::chrono::milliseconds>(left).count();
  (void)poll(entries.data(), entries.size(), busy ? 0 : static_cast<int>(ms));
  waker_.woken();
}

Monotonic SnapshotReceiver::next_deadline() const {
  Monotonic next = sender_ ? sender_->heard + options_.silence_max : kNever;
  for (const Leaving& leaving : leaving_) next = std::min(next, leaving.until);
  return next;
}

void SnapshotReceiver::admit(Arrival& arrival) {
  auto socket = std::make_unique<SnapshotSocket>(std::move(arrival.socket),
                                                 std::move(arrival.already_read), kBeginLimits);
  if (sender_ && sender_->from != arrival.from) {
    if (clock_.monotonic() < sender_->heard + options_.yield_after) {
      return leave(std::move(socket),
                   fmt::format("{}node {} is already sending a snapshot to this node", kFinal,
                               sender_->from));
    }
    refuse(kFinal, fmt::format("node {} is sending a snapshot now", arrival.from));
  }
  // If the same node has connected again, it considers its old connection dead.
  sender_.emplace(Sender{arrival.from, std::move(socket), clock_.monotonic()});
  receiving_.store(true);
  serve();
}

void SnapshotReceiver::serve() {
  if (!sender_) return;
  const auto received = sender_->socket->receive();
  while (sender_ && !stopping_.load()) {
    auto frame = sender_->socket->next();
    if (!frame) {
      // Damage by the link is worth a retry, unlike messages with wrong content.
      return refuse(kRetry, fmt::format("received damaged data: {}", frame.error().message));
    }
    if (!*frame) break;
    take(std::move(**frame));
    if (sender_) sender_->heard = clock_.monotonic();
  }
  if (!sender_) return;
  if (received && *received) sender_->heard = clock_.monotonic();
  const bool silent = clock_.monotonic() >= sender_->heard + options_.silence_max;
  if (!received || silent || !sender_->socket->send()) sender_.reset();
}

void SnapshotReceiver::take(Frame frame) {
  if (frame.kind != Frame::Kind::kWords)
    return refuse(kFinal, "received data that is not a snapshot");
  if (!sender_->begun) return begin(frame);
  if (const auto crc = decode_end(frame.words)) return end(*crc);
  const auto chunk = decode_chunk(frame.words);
  if (!chunk) return refuse(kRetry, chunk.error().message);
  take_chunk(*chunk);
}

void SnapshotReceiver::begin(const Frame& frame) {
  auto offer = decode_begin(frame.words);
  if (!offer) return refuse(kFinal, offer.error().message);
  sender_->begun = true;
  sender_->socket->set_limits(kChunkLimits);
  if (offer->id == installed_) {
    sender_->socket->out().append(encode_installed());
    return;
  }
  const bool goes_on =
      folder_ && folder_->offer().id == offer->id && folder_->offer().meta == offer->meta &&
      std::ranges::equal(folder_->offer().files, offer->files, [](const auto& a, const auto& b) {
        return a.name == b.name && a.bytes == b.bytes;
      });
  if (!goes_on) {
    discard();
    auto folder = SnapshotFolder::create(path_, std::move(*offer));
    if (!folder) return refuse(kFinal, folder.error().message);
    folder_ = std::move(*folder);
    options_.report(SnapshotArrival::kBegun);
  }
  sender_->socket->out().append(encode_answer(SnapshotAnswer::kResume, folder_->position()));
}

void SnapshotReceiver::take_chunk(const SnapshotChunk& chunk) {
  if (!folder_) return refuse(kFinal, "received part of a snapshot that is already installed");
  const SnapshotPosition expected = folder_->position();
  if (folder_->complete() || chunk.position != expected) {
    return refuse(kRetry, fmt::format("received the part at file {}, offset {} instead of {}, {}",
                                      chunk.position.file, chunk.position.offset, expected.file,
                                      expected.offset));
  }
  if (crc32c(chunk.bytes) != chunk.crc) {
    return refuse(kRetry, fmt::format("the part at offset {} of file {} was damaged in transit",
                                      expected.offset, folder_->offer().files[expected.file].name));
  }
  if (Status written = folder_->write(chunk); !written) {
    return refuse(kFinal, written.error().message);
  }
  sender_->socket->out().append(
      encode_answer(SnapshotAnswer::kAck, {expected.file, expected.offset + chunk.bytes.size()}));
}

void SnapshotReceiver::end(uint32_t crc) {
  if (!folder_ || !folder_->complete()) {
    return refuse(kFinal, "the snapshot ended before it was complete");
  }
  if (crc != folder_->crc()) {
    return refuse(kFinal, "the checksum of the whole snapshot is wrong");
  }
  if (Status installed = verify_and_install(); !installed) {
    return refuse(kFinal, installed.error().message);
  }
  installed_ = folder_->offer().id;
  discard();
  sender_->socket->out().append(encode_installed());
}

Status SnapshotReceiver::verify_and_install() {
  if (Status synced = folder_->finish(); !synced) return synced;
  const raft::SnapshotMeta& meta = folder_->offer().meta;
  const auto state = options_.verify(path_);
  if (!state) return fail("{}: {}", kSnapshotDamaged, state.error().message);
  if (state->applied != meta.last) {
    return fail("the snapshot is at index {} of term {}, not at {} of {} as announced",
                state->applied.index, state->applied.term, meta.last.index, meta.last.term);
  }
  if (state->stamp != meta.stamp || *state->configuration != meta.configuration) {
    return fail("the snapshot's time or configuration is not the announced one");
  }
  if (stopping_.load()) return fail("this node is stopping");
  options_.report(SnapshotArrival::kEnded);
  return install_(path_, meta);
}

void SnapshotReceiver::refuse(std::string_view kind, const std::string& why) {
  std::unique_ptr<SnapshotSocket> socket = std::move(sender_->socket);
  sender_.reset();
  if (kind == kFinal) discard();
  if (why.starts_with(kNoRoomForSnapshot)) options_.report(SnapshotArrival::kLacksRoom);
  leave(std::move(socket), fmt::format("{}{}", kind, why));
}

void SnapshotReceiver::leave(std::unique_ptr<SnapshotSocket> socket, const std::string& line) {
  socket->out().append(encode_error(line));
  if (leaving_.size() >= kLeavingMax) leaving_.erase(leaving_.begin());
  leaving_.push_back({std::move(socket), clock_.monotonic() + kFarewell});
  see_off();
}

void SnapshotReceiver::see_off() {
  std::erase_if(leaving_, [this](Leaving& leaving) {
    SnapshotSocket& socket = *leaving.socket;
    const bool had_line = socket.unsent();
    if (!socket.send()) return true;
    if (had_line && !socket.unsent()) socket.finish();
    const bool ended = !socket.receive();
    socket.discard();
    return ended || clock_.monotonic() >= leaving.until;
  });
}

void SnapshotReceiver::discard() {
  if (folder_) options_.report(SnapshotArrival::kEnded);
  folder_.reset();
  SnapshotFolder::remove(path_);
}

}  // namespace kvorum::peer
