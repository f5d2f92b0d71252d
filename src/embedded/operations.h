// Operations: checks what the host program asks of a running node, and chooses how it gets there.
// Any thread. It must outlive the requests on its links.
#pragma once

#include <atomic>
#include <span>
#include <vector>

#include "embedded/direct_reads.h"
#include "embedded/link_pool.h"
#include "embedded/transaction.h"

namespace kvorum::embedded {

class Operations {
 public:
  Operations(server::NodeServices& node, Links& links, Compartment& compartment);

  // The answer if it is available at once. Otherwise use execute().
  std::optional<Outcome> try_get(std::string_view key, const kvorum_access& access);
  void execute(command::Args words, const kvorum_access& access, Done done);
  void transact(std::vector<Condition> conditions,
                std::span<const std::vector<std::string_view>> commands,
                const kvorum_access& access, Done done);
  tl::expected<LinkOptions, Outcome> admit(const kvorum_access& access) const;
  // See kvorum_leading_term().
  uint64_t leading_term() const;

  // Not counting those that wait for a key, such as BLPOP.
  bool has_unfinished_writes() const { return unfinished_writes_.load() > 0; }
  // Call this regularly, to follow CONFIG SET.
  void read_settings();

 private:
  tl::expected<const command::CommandSpec*, Outcome> find(command::Args words) const;
  Done counted(Done done);
  template <class Use>
  void borrow_link(LinkOptions options, Done done, const Use& use);

  server::NodeServices& node_;
  const std::shared_ptr<const Config> first_config_;
  DirectReads direct_;
  std::atomic<Consistency> default_consistency_;
  LinkPool pool_;
  std::atomic<size_t> unfinished_writes_{0};
};

}  // namespace kvorum::embedded
