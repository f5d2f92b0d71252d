#include "frontend/etcd/unary.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "etcd/tokens.h"
#include "frontend/etcd/maintenance.h"
#include "frontend/etcd/outbox.h"
#include "frontend/etcd/range_chunks.h"
#include "grpc/protobuf.h"
#include "net/timer.h"

namespace kvorum::etcd {

namespace {

constexpr std::chrono::milliseconds kRemovalPollPeriod{50};
// The removal goes on after a change of leader.
constexpr std::chrono::seconds kRemovalLeaderlessMax{3};

bool lacks_permission(const Reply& reply) {
  return !reply && (reply.error().kind == client::ErrorKind::kUnauthenticated ||
                    reply.error().kind == client::ErrorKind::kDenied);
}

class UnaryCall final : public grpc::CallHandler {
 public:
  using Begin = void (UnaryCall::*)(std::string_view request);

  UnaryCall(Context& context, grpc::Call& call, Begin begin, std::shared_ptr<Login> login)
      : context_(context), call_(call), begin_(begin), login_(std::move(login)) {}

  void on_message(std::string_view message) override {
    if (!std::exchange(has_request_, true)) (this->*begin_)(message);
  }
  void on_input_end() override {
    if (!has_request_) end({grpc::Code::kInternal, "grpc: the call has no request"});
  }
  void on_drained() override {
    if (outbox_) outbox_->on_drained();
    if (chunks_) chunks_->send_next();
  }
  size_t held_bytes() const override {
    return (query_ ? query_->argument.size() : 0) + read_.size() +
           (outbox_ ? outbox_->held_bytes() : 0) + (chunks_ ? chunks_->held_bytes() : 0);
  }

  // A write whose request has this type.
  template <class Request, const std::string_view& command>
  void write_as(std::string_view request) {
    if (accept<Request>(request)) write(command, request);
  }
  void range(std::string_view request);
  void range_stream(std::string_view request);
  void txn(std::string_view request);
  void compact(std::string_view request);
  void time_to_live(std::string_view request);
  void leases(std::string_view request);
  void member_list(std::string_view request);
  void status(std::string_view request);
  void alarm(std::string_view request);
  void defragment(std::string_view request);
  void move_leader(std::string_view request);
  void authenticate(std::string_view request);
  void auth_status(std::string_view request);
  void refuse(std::string_view request);

 private:
  void end(grpc::Status status) { call_.finish(context_.counters->counted(std::move(status))); }
  // Ends the call if the request is invalid.
  template <class Request>
  Checked<Request> accept(std::string_view request) {
    Checked<Request> decoded = decode<Request>(request);
    if (!decoded) end(status_of(decoded.error()));
    return decoded;
  }
  // Responds with the command's Response.
  void forward(Lane lane, std::string_view command, std::string_view argument);
  void write(std::string_view command, std::string_view request);
  void read(Lane lane, std::string_view quick_command, std::string_view long_command);
  // Even a call that needs no data asks the node, which decides whether to admit the client.
  void with_summary(std::function<void(const Summary&)> then);
  void await_removal(int64_t revision);
  void respond(const Reply& reply, bool is_harmless);
  void respond(int64_t revision, std::string_view fields);

  Context& context_;
  grpc::Call& call_;
  const Begin begin_;
  std::shared_ptr<Login> login_;
  const Monotonic began_at_ = context_.loop.now();
  Monotonic had_leader_at_{0};  // while a compaction waits
  bool has_request_ = false;
  std::string read_;  // a read may have to be repeated
  QueryHandle query_;
  std::unique_ptr<net::Timer> timer_;
  std::optional<Outbox> outbox_;
  bool responds_in_chunks_ = false;
  std::unique_ptr<RangeChunks> chunks_;
};

void UnaryCall::respond(const Reply& reply, bool is_harmless) {
  if (!reply) return end(status_of(reply.error()));
  Counters& counters = *context_.counters;
  (is_harmless ? counters.reads : counters.writes).note(context_.loop.now() - began_at_);
  Response response = Response::decode(*reply).value();
  if (responds_in_chunks_) {
    chunks_ =
        std::make_unique<RangeChunks>(call_, *context_.slices, *context_.counters,
                                      context_.head(response.revision), std::move(response.body));
    return chunks_->send_next();
  }
  outbox_.emplace(call_, *context_.slices, *context_.counters, is_harmless);
  outbox_->send(context_.head(response.revision),
                std::make_shared<const Body>(std::move(response.body)));
  outbox_->finish({});
}

void UnaryCall::respond(int64_t revision, std::string_view fields) {
  outbox_.emplace(call_, *context_.slices, *context_.counters, true);
  outbox_->send(context_.head(revision).append(fields));
  outbox_->finish({});
}

void UnaryCall::forward(Lane lane, std::string_view command, std::string_view argument) {
  query_ = login_->link(lane).ask(command, std::string(argument), [this, lane](const Reply& reply) {
    respond(reply, lane != Lane::kWrites);
  });
}

void UnaryCall::write(std::string_view command, std::string_view request) {
  if (request.size() > kWriteBytesMax) return end(status_of(Fault::kRequestTooLarge));
  forward(Lane::kWrites, command, request);
}

// A member that lags may not have a revision yet that its client got from another member.
void UnaryCall::read(Lane lane, std::string_view quick_command, std::string_view long_command) {
  const auto done = [this, lane, quick_command, long_command](const Reply& reply) {
    const std::optional<Fault> fault = reply ? std::nullopt : fault_in(reply.error().message);
    if (fault == Fault::kTakesLong) return forward(Lane::kLongReads, long_command, read_);
    if (fault == Fault::kFutureRevision && lane == Lane::kLocalReads &&
        context_.backend.has_leader()) {
      return read(Lane::kLinearizableReads, quick_command, long_command);
    }
    respond(reply, true);
  };
  query_ = login_->link(lane).ask(quick_command, read_, done);
}

void UnaryCall::with_summary(std::function<void(const Summary&)> then) {
  const auto done = [this, then = std::move(then)](const Reply& reply) {
    reply ? then(Summary::decode(*reply).value()) : end(status_of(reply.error()));
  };
  query_ = login_->link(Lane::kLocalReads).ask(kSummary, {}, done);
}

void UnaryCall::range(std::string_view request) {
  const Checked<RangeRequest> range = accept<RangeRequest>(request);
  if (!range) return;
  read_ = request;
  read(range->serializable ? Lane::kLocalReads : Lane::kLinearizableReads, kQuickRange, kLongRange);
}

void UnaryCall::range_stream(std::string_view request) {
  responds_in_chunks_ = true;
  range(request);
}

void UnaryCall::txn(std::string_view request) {
  const Checked<TxnRequest> txn = accept<TxnRequest>(request);
  if (!txn) return;
  const TxnTraits traits = traits_of(*txn);
  if (traits.writes) return write(kTxn, request);
  read_ = request;
  read(traits.serializable ? Lane::kLocalReads : Lane::kLinearizableReads, kQuickReadTxn,
       kLongReadTxn);
}

void UnaryCall::compact(std::string_view request) {
  const Checked<CompactRequest> compaction = accept<CompactRequest>(request);
  if (!compaction) return;
  if (!compaction->physical || request.size() > kWriteBytesMax) return write(kCompact, request);
  const auto done = [this, revision = compaction->revision](const Reply& reply) {
    had_leader_at_ = context_.loop.now();
    reply ? await_removal(revision) : respond(reply, false);
  };
  query_ = login_->link(Lane::kWrites).ask(kCompact, std::string(request), done);
}

void UnaryCall::await_removal(int64_t revision) {
  with_summary([this, revision](const Summary& summary) {
    if (summary.removed_to >= revision) return respond(summary.revision, {});
    const Monotonic now = context_.loop.now();
    if (context_.backend.has_leader()) had_leader_at_ = now;
    if (now - had_leader_at_ > kRemovalLeaderlessMax) return end(status_of(Fault::kTimeout));
    timer_ =
        std::make_unique<net::Timer>(context_.loop, [this, revision] { await_removal(revision); });
    timer_->once(kRemovalPollPeriod);
  });
}

void UnaryCall::time_to_live(std::string_view request) {
  if (accept<TimeToLiveRequest>(request)) forward(Lane::kLinearizableReads, kTimeToLive, request);
}

void UnaryCall::leases(std::string_view request) {
  if (accept<EmptyRequest>(request)) forward(Lane::kLinearizableReads, kLeases, {});
}

// Clients look for the members before they log in.
void UnaryCall::member_list(std::string_view request) {
  const Checked<MemberListRequest> list = accept<MemberListRequest>(request);
  if (!list) return;
  const std::string own = context_.backend.announcement().value_or(Announcement()).encode();
  const auto done = [this, own, is_linearizable = list->linearizable](const Reply& reply) {
    if (is_linearizable || !lacks_permission(reply)) return respond(reply, true);
    query_ = context_.slices->ask(kMembers, own, [this](const Reply& all) { respond(all, true); });
  };
  query_ = login_->link(list->linearizable ? Lane::kLinearizableReads : Lane::kLocalReads)
               .ask(kMembers, own, done);
}

void UnaryCall::status(std::string_view request) {
  if (!accept<EmptyRequest>(request)) return;
  with_summary([this](const Summary& summary) {
    const Backend& node = context_.backend;
    respond(summary.revision, status_fields(node.header(0), node.health(), summary));
  });
}

void UnaryCall::alarm(std::string_view request) {
  const Checked<AlarmRequest> alarm = accept<AlarmRequest>(request);
  if (!alarm) return;
  with_summary([this, asked = *alarm](const Summary& summary) {
    const Backend& node = context_.backend;
    if (asked.action == AlarmRequest::Action::kActivate) {
      return end({grpc::Code::kUnimplemented, "kvorum: alarms cannot be raised by hand"});
    }
    const bool lists = asked.action == AlarmRequest::Action::kGet;
    respond(summary.revision, lists ? alarm_fields(node.header(0), node.health(), asked.type) : "");
  });
}

// The space of compacted revisions returns by itself.
void UnaryCall::defragment(std::string_view request) {
  if (!accept<EmptyRequest>(request)) return;
  with_summary([this](const Summary& summary) { respond(summary.revision, {}); });
}

// Unlike etcd's, a follower passes the request on.
void UnaryCall::move_leader(std::string_view request) {
  const Checked<MoveLeaderRequest> move = accept<MoveLeaderRequest>(request);
  if (!move) return;
  if (move->target == 0) return end(status_of(Fault::kBadTransferee));
  const std::string target = std::to_string(move->target);
  query_ =
      login_->link(Lane::kLongReads)
          .ask("raft transfer", target, [this, target](const Reply& reply) {
            if (reply && *reply == target) return respond(context_.backend.revision(), {});
            if (reply)
              return end({grpc::Code::kUnavailable, "kvorum: another member was elected instead"});
            end(reply.error().message.ends_with("is not a voter") ? status_of(Fault::kBadTransferee)
                                                                  : status_of(reply.error()));
          });
}

// After kNoAuth, clients go on without a token.
void UnaryCall::authenticate(std::string_view request) {
  const Checked<AuthenticateRequest> given = accept<AuthenticateRequest>(request);
  if (!given) return;
  if (given->name.empty() || given->name.size() + given->password.size() > kCredentialBytesMax) {
    return end(status_of(Fault::kWrongPassword));
  }
  const std::string token = make_token(given->name, given->password);
  Checked<std::shared_ptr<Login>> login = context_.logins.with_token(call_.endpoints(), token);
  if (!login) return end(status_of(login.error()));
  login_ = *std::move(login);
  query_ = login_->link(Lane::kLocalReads).ask(kSummary, {}, [this, token](const Reply& reply) {
    if (reply || reply.error().kind == client::ErrorKind::kDenied) {
      std::string fields;
      grpc::MessageWriter(fields).bytes(field::auth::kToken, token);
      return respond(context_.backend.revision(), fields);
    }
    if (fault_in(reply.error().message) == Fault::kNoAuth) return end(status_of(Fault::kNoAuth));
    const bool is_wrong = reply.error().kind == client::ErrorKind::kWrongPassword;
    end(is_wrong ? status_of(Fault::kWrongPassword) : status_of(reply.error()));
  });
}

void UnaryCall::auth_status(std::string_view request) {
  if (!accept<EmptyRequest>(request)) return;
  query_ = login_->link(Lane::kLocalReads).ask(kSummary, {}, [this](const Reply& reply) {
    if (!reply && !lacks_permission(reply)) return end(status_of(reply.error()));
    std::string fields;
    grpc::MessageWriter(fields).flag(field::auth::kEnabled, !reply);
    respond(context_.backend.revision(), fields);
  });
}

void UnaryCall::refuse(std::string_view) {
  static constexpr std::pair<std::string_view, std::string_view> kAdvice[] = {
      {"/etcdserverpb.Cluster/", "; use RAFT ADD and RAFT REMOVE on the Redis port"},
      {"/etcdserverpb.Auth/", "; use ACL SETUSER and ACL LIST on the Redis port"},
      {"/etcdserverpb.Maintenance/Snapshot", "; use 'kvorum backup'"},
      {"/etcdserverpb.Maintenance/Hash", "; use RAFT CHECK on the Redis port"},
  };
  constexpr size_t kShownMethodBytesMax = 128;
  const std::string_view method = call_.method().substr(0, kShownMethodBytesMax);
  const auto* advice = std::ranges::find_if(
      kAdvice, [method](const auto& each) { return method.starts_with(each.first); });
  end({grpc::Code::kUnimplemented, fmt::format("kvorum does not serve {}{}", method,
                                               advice == std::end(kAdvice) ? "" : advice->second)});
}

constexpr std::pair<std::string_view, UnaryCall::Begin> kUnaryMethods[] = {
    {"/etcdserverpb.KV/Range", &UnaryCall::range},
    {"/etcdserverpb.KV/Txn", &UnaryCall::txn},
    {"/etcdserverpb.KV/Put", &UnaryCall::write_as<PutRequest, kPut>},
    {"/etcdserverpb.KV/DeleteRange", &UnaryCall::write_as<DeleteRequest, kDeleteRange>},
    {"/etcdserverpb.KV/RangeStream", &UnaryCall::range_stream},
    {"/etcdserverpb.KV/Compact", &UnaryCall::compact},
    {"/etcdserverpb.Lease/LeaseGrant", &UnaryCall::write_as<GrantRequest, kGrant>},
    {"/etcdserverpb.Lease/LeaseRevoke", &UnaryCall::write_as<LeaseRequest, kRevoke>},
    {"/etcdserverpb.Lease/LeaseTimeToLive", &UnaryCall::time_to_live},
    {"/etcdserverpb.Lease/LeaseLeases", &UnaryCall::leases},
    {"/etcdserverpb.Cluster/MemberList", &UnaryCall::member_list},
    {"/etcdserverpb.Maintenance/Status", &UnaryCall::status},
    {"/etcdserverpb.Maintenance/Alarm", &UnaryCall::alarm},
    {"/etcdserverpb.Maintenance/Defragment", &UnaryCall::defragment},
    {"/etcdserverpb.Maintenance/MoveLeader", &UnaryCall::move_leader},
    {"/etcdserverpb.Auth/Authenticate", &UnaryCall::authenticate},
    {"/etcdserverpb.Auth/AuthStatus", &UnaryCall::auth_status},
};

}  // namespace

std::shared_ptr<grpc::CallHandler> make_unary_call(Context& context, grpc::Call& call,
                                                   std::shared_ptr<Login> login) {
  const auto* row = std::ranges::find_if(
      kUnaryMethods, [method = call.method()](const auto& each) { return each.first == method; });
  return std::make_shared<UnaryCall>(
      context, call, row == std::end(kUnaryMethods) ? &UnaryCall::refuse : row->second,
      std::move(login));
}

}  // namespace kvorum::etcd
