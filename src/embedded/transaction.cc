#include "embedded/transaction.h"

#include <algorithm>
#include <utility>

namespace kvorum::embedded {

namespace {

constexpr int kAttemptsMax = 16;

bool holds(const Condition& condition, const resp::Value& found) {
  return condition.value ? !found.is_null() && found.text == *condition.value : found.is_null();
}

class Attempts : public std::enable_shared_from_this<Attempts> {
 public:
  Attempts(std::shared_ptr<Link> link, std::vector<Condition> conditions, Request commit, Done done)
      : link_(std::move(link)),
        conditions_(std::move(conditions)),
        commit_(std::move(commit)),
        done_(std::move(done)) {}

  void attempt() {
    if (++attempts_ > kAttemptsMax) {
      return done_(
          failure(KVORUM_UNAVAILABLE,
                  "TRYAGAIN the keys of the conditions keep changing; nothing was written"));
    }
    if (conditions_.empty()) return send(commit_, &Attempts::committed);
    Request read;
    for (const Condition& condition : conditions_)
      read.add({"watch", condition.key}).add({"get", condition.key});
    send(read, &Attempts::compare);
  }

 private:
  using Replies = std::vector<resp::Value>;

  void send(const Request& request, void (Attempts::*next)(Replies&)) {
    link_->send(request, [self = shared_from_this(), next](Outcome outcome) {
      outcome.ok() ? ((*self).*next)(outcome.reply.elements) : self->done_(std::move(outcome));
    });
  }

  void compare(Replies& replies) {
    const auto error = std::ranges::find_if(replies, &resp::Value::is_error);
    if (error != replies.end()) return give_up(outcome_of(*error));
    for (size_t i = 0; i < conditions_.size(); ++i) {
      if (!holds(conditions_[i], replies[2 * i + 1])) return give_up({});
    }
    send(commit_, &Attempts::committed);
  }

  void give_up(const Outcome& outcome) {
    link_->send(Request().add({"unwatch"}),
                [done = done_, outcome](const Outcome&) { done(outcome); });
  }

  void committed(Replies& replies) {
    // The error of a command that could not be queued says more than EXECABORT.
    const auto error = std::ranges::find_if(replies, &resp::Value::is_error);
    if (error != replies.end()) return done_(outcome_of(*error));
    // Without watched keys, it was a CHECKALL among the commands.
    if (replies.back().is_null() && conditions_.empty()) return done_({});
    // A key was written since it was read, but the conditions may still hold.
    if (replies.back().is_null()) return attempt();
    done_({KVORUM_OK, std::move(replies.back())});
  }

  const std::shared_ptr<Link> link_;
  const std::vector<Condition> conditions_;
  const Request commit_;
  const Done done_;
  int attempts_ = 0;
};

}  // namespace

void run_transaction(std::shared_ptr<Link> link, std::vector<Condition> conditions, Request commit,
                     Done done) {
  std::make_shared<Attempts>(std::move(link), std::move(conditions), std::move(commit),
                             std::move(done))
      ->attempt();
}

}  // namespace kvorum::embedded
