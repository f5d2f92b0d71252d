// OutputQueue: the bytes that one stream still has to send, some of them shared with other streams.
// SharedLedger counts each shared string once, however many queues hold it. One thread at a time.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace kvorum::grpc {

class SharedLedger {
 public:
  void add(const std::string& bytes);
  void remove(const std::string& bytes);
  size_t bytes() const { return bytes_; }
  // The size, divided among the holders.
  size_t share_of(const std::string& bytes) const { return bytes.size() / holders_.at(&bytes); }

 private:
  std::unordered_map<const std::string*, size_t> holders_;
  size_t bytes_ = 0;
};

class OutputQueue {
 public:
  // Only shared bytes need a ledger, which must outlive the queue.
  explicit OutputQueue(SharedLedger* ledger) : ledger_(ledger) {}
  ~OutputQueue() { clear(); }
  OutputQueue(const OutputQueue&) = delete;
  OutputQueue& operator=(const OutputQueue&) = delete;

  // Appends the prefix of a message.
  void begin_message(size_t message_bytes);
  void append(std::string_view bytes);
  void append(std::shared_ptr<const std::string> bytes);
  // Appends the first `bytes` to `out`, and drops them.
  void move_to(std::string& out, size_t bytes);
  // Also frees the memory.
  void clear();

  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  // Its memory without the shared bytes.
  size_t own_bytes() const { return own_.capacity() + pieces_.capacity() * sizeof(Piece); }
  // Its part of the shared bytes. This visits every piece.
  size_t shared_bytes() const;

 private:
  struct Piece {
    size_t position = 0;  // in own_, before which it is sent
    std::shared_ptr<const std::string> bytes;
  };

  void drop_sent();

  SharedLedger* const ledger_;
  std::string own_;
  std::vector<Piece> pieces_;
  size_t own_sent_ = 0;
  size_t pieces_sent_ = 0;
  size_t piece_sent_bytes_ = 0;  // of the first piece that is not sent completely
  size_t size_ = 0;
};

}  // namespace kvorum::grpc
