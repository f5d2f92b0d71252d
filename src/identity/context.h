// Context: what the parts of identity::Core share. A request becomes an action for the host, and
// the step that follows it waits here for the outcome.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "identity/actions.h"
#include "identity/claim.h"
#include "replica/members/address_book.h"

namespace kvorum::identity {

class Context {
 public:
  using Next = std::function<void(const Answer&)>;

  Context(Options given, Stored found);

  Options options;  // only self.client_address changes
  const Stored stored;
  replica::AddressBook book;
  Trust trust = Trust::kYes;
  // Requests that may be about to stop this cluster. No other one should stop for it meanwhile.
  size_t yields_under_way = 0;

  void observe(Facts facts);
  const Facts& facts() const { return facts_; }
  const raft::Configuration& configuration() const { return facts_.standing.configuration; }
  raft::NodeId self() const { return options.self.id; }
  const Lineage& lineage() const { return lineage_; }
  const std::string& cluster() const { return lineage_.cluster; }
  // False while a takeover may yet come to nothing, as far as this node knows.
  bool is_established() const;
  Claim claim() const;
  Monotonic running_for() const { return facts_.now - started_at_.value_or(facts_.now); }

  void ask(std::string address, Words words, Next next);
  // Asks all at once. The answers are in the order of the questions.
  void ask_all(const std::vector<std::pair<std::string, Words>>& questions,
               std::function<void(const std::vector<Answer>&)> next);
  void change(replica::AdminRequest request, Next next);
  void save(Save::File file, std::string text, Next next);
  void finished(Ticket ticket, const Answer& outcome);

  // A step that replies with the outcome.
  Next replying(Ticket ticket);
  void emit(Action action) { actions_.push_back(std::move(action)); }
  std::vector<Action> take_actions() { return std::exchange(actions_, {}); }

  // The first decision to end this run counts. While a file is saved for it, no other is taken.
  enum class Phase : uint8_t { kRunning, kRestarting, kStopping };
  Phase phase = Phase::kRunning;
  bool runs() const { return phase == Phase::kRunning; }
  void restart(std::optional<Identity> identity);
  void stop(std::string why);
  // Stops because this node is not a member any more.
  void leave(const std::string& why);
  // Otherwise the node would serve again if it were restarted out of the other cluster's reach.
  void stop_for_good(const std::string& why);

 private:
  Ticket expect(Next next);

  Facts facts_;
  Lineage lineage_;
  std::optional<Monotonic> started_at_;
  std::vector<Action> actions_;
  std::map<Ticket, Next> waiting_;
  Ticket last_ticket_ = 0;
};

}  // namespace kvorum::identity
