// Addresses: the node's AddressBook, shared by the threads that learn something about members. It
// keeps the network's links in step with the book. Any thread.
#pragma once

#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "peer/network.h"
#include "replica/members/address_book.h"

namespace kvorum::server {

class Addresses {
 public:
  Addresses(replica::AddressBook book, peer::Network& network)
      : book_(std::move(book)), network_(network) {}

  // For everything that does not change links(). `use` must not block.
  template <class Use>
  auto with_book(Use use) {
    const std::lock_guard lock(mutex_);
    return use(book_);
  }

  void configure(std::vector<raft::Member> members) {
    const std::lock_guard lock(mutex_);
    book_.configure(std::move(members));
    network_.post_members(book_.links());
  }

  void met(const std::string& address, raft::NodeId node, const std::vector<raft::Member>& links) {
    const std::lock_guard lock(mutex_);
    const std::vector<raft::Member> before = book_.links();
    book_.met(address, node, links);
    if (book_.links() != before) network_.post_members(book_.links());
  }

  std::vector<raft::Member> links() {
    return with_book([](const replica::AddressBook& book) { return book.links(); });
  }

 private:
  std::mutex mutex_;
  replica::AddressBook book_;
  peer::Network& network_;
};

}  // namespace kvorum::server
