#include "server/rdb/rdb_download.h"

#include <sys/eventfd.h>

#include <memory>
#include <utility>

#include "command/acl/permissions.h"
#include "net/connection.h"
#include "server/node_services.h"
#include "server/rdb/rdb_exporter.h"
#include "server/reads/local_reader.h"

namespace kvorum::server {
namespace {

bool may_download(const Session& session, const NodeServices& node) {
  return command::acl::reads_everything_with(session.account->user, *node.table.find_name("sync"));
}

// Owned by its session. The export ends with it.
class RdbDownload {
 public:
  RdbDownload(LoopServices& loop, Session& session, std::shared_ptr<RdbExport> job)
      : node_(loop.node()),
        session_(session),
        job_(std::move(job)),
        keepalive_(loop.part<LoopContext>().events, [this] { keep_alive(); }) {
    keepalive_.every(std::chrono::seconds(1));
  }
  ~RdbDownload() { job_->cancelled.store(true); }
  RdbDownload(const RdbDownload&) = delete;
  RdbDownload& operator=(const RdbDownload&) = delete;

  void drained() const { (void)::eventfd_write(job_->drained.get(), 1); }

  void receive(RdbExport::Part part, std::string bytes) {
    keepalive_.cancel();
    net::Connection& connection = *session_.connection;
    if (connection.closing()) return;
    if (part == RdbExport::Part::kBroken || session_.closing || !may_download(session_, node_)) {
      return session_.close_now();
    }
    if (part == RdbExport::Part::kError) {
      resp::ReplyWriter(connection.out(), session_.protocol).error(bytes);
    } else {
      connection.send(std::move(bytes));
    }
    if (part == RdbExport::Part::kMore) return connection.want_drained();
    session_.close_when_flushed();
  }

 private:
  // Clients skip empty lines before the file. They keep proxies from closing the connection, and
  // reveal a client that has left.
  void keep_alive() {
    if (!session_.connection->closing()) session_.connection->out().push_back('\n');
  }

  const NodeServices& node_;
  Session& session_;
  const std::shared_ptr<RdbExport> job_;
  net::Timer keepalive_;
};

}  // namespace

void start_rdb_download(ClientContext& client) {
  Session& session = client.session();
  LoopServices& loop = client.loop();
  if (!may_download(session, client.node())) {
    return client.reply().error("NOPERM an RDB file contains all keys: the user needs ~* or %R~*");
  }
  // Messages would end up in the middle of the file.
  if (session.subscribed() || session.tracking != nullptr) {
    return client.reply().error("ERR SYNC needs a connection without subscriptions or tracking");
  }
  const auto job = std::make_shared<RdbExport>();
  const auto download = std::make_shared<RdbDownload>(loop, session, job);
  job->functions_only = session.rdb.functions_only;
  job->now = client.loop().part<LocalReader>().now(loop.part<LoopContext>().now());
  job->drained = net::Fd(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  job->deliver = [&loop, weak = std::weak_ptr<RdbDownload>(download)](RdbExport::Part part,
                                                                      std::string bytes) {
    loop.post_task([weak, part, data = std::move(bytes)](LoopServices&) mutable {
      if (const auto alive = weak.lock()) alive->receive(part, std::move(data));
    });
  };
  if (!job->drained.valid() || !client.node().rdb_exporter->post(job)) {
    return client.reply().error("TRYAGAIN too many clients are waiting for an RDB file");
  }
  // In RESP3, another client could redirect its invalidations into the file.
  session.protocol = resp::Protocol::kResp2;
  session.rdb.on_drained = [download] { download->drained(); };
  client.reply_later();
}

}  // namespace kvorum::server
