#include "server/commands/leader_requests.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "replica/raft_stage.h"
#include "server/client/users/users.h"
#include "server/node_services.h"
#include "server/session/authentication.h"

namespace kvorum::server {
namespace {

struct LeaderRequest {
  SessionReference session;
  std::vector<std::string> command;
  replica::AdminRequest request;
  replica::AdminDone done;
  Monotonic deadline{0};  // for repeating it
};
using SharedLeaderRequest = std::shared_ptr<const LeaderRequest>;

void send_to_leader(LoopServices& loop, const SharedLeaderRequest& asked);

void check_and_repeat(LoopServices& loop, const SharedLeaderRequest& asked) {
  loop.part<Users>().refresh();
  const Session* session = loop.part<SessionTable>().find(asked->session);
  if (session == nullptr || session->closing || must_authenticate(*session)) {
    return asked->done(false, std::string(kLoginRequired));
  }
  const std::vector<std::string_view> args(asked->command.begin(), asked->command.end());
  if (const auto denial = loop.part<Users>().check(*session, *loop.node().table.find(args), args,
                                                   session->database)) {
    loop.part<Users>().note_denial(*session, session->account->user.name, *denial);
    return asked->done(false, "NOPERM " + denial->text(session->account->user.name));
  }
  if (loop.part<LoopContext>().now() < asked->deadline) return send_to_leader(loop, asked);
  asked->done(false, "TRYAGAIN the users keep changing; nothing was done");
}

void send_to_leader(LoopServices& loop, const SharedLeaderRequest& asked) {
  auto answered = [&loop, asked](bool ok, std::string text) {
    if (ok || text != replica::kUsersOutdated) return asked->done(ok, std::move(text));
    loop.post_task([asked](LoopServices& own) { check_and_repeat(own, asked); });
  };
  loop.node().raft.post(replica::RaftStage::Change{asked->request, std::move(answered),
                                                   loop.part<Users>().version()});
}

}  // namespace

void ask_leader(ClientContext& client, command::Args args, replica::AdminRequest request,
                replica::AdminDone done) {
  LoopServices& loop = client.loop();
  send_to_leader(loop,
                 std::make_shared<const LeaderRequest>(LeaderRequest{
                     client.session().reference(),
                     {args.begin(), args.end()},
                     std::move(request),
                     std::move(done),
                     loop.part<LoopContext>().now() + replica::RaftStageOptions().change_timeout}));
}

}  // namespace kvorum::server
