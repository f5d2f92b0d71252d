// The part of Users that checks changes of the users, and sends them to the log.

#include <algorithm>
#include <utility>

#include "server/client/cluster/cluster_share.h"
#include "server/client/users/users.h"
#include "server/session/authentication.h"
#include "server/writes/auditing.h"
#include "server/writes/disk_admission.h"
#include "server/writes/write_batcher.h"

namespace kvorum::server {

namespace acl = command::acl;

namespace {

Status old_password_would_stay() {
  return fail(
      "ERR the old password would stay valid, because requirepass is separate from the passwords "
      "of the default user. Run ACL SETUSER default >new, then CONFIG SET requirepass \"\", then "
      "ACL SETUSER default resetpass >new. Also remove requirepass from the file or the flags");
}

}  // namespace

void Users::forget_login(Session& session) {
  session.login.recent.reset();
  session.login.authenticated = session.login.let_in = false;
}

Status Users::check_requirepass(std::string_view password) const {
  if (!loop_.config().redis.replaced || password.empty()) return ok();
  acl::User stored = acl::decode_user(stored_.find(acl::kDefaultUser)->second);
  std::erase(stored.password_hashes, acl::hash_password(password));
  return stored.password_hashes.empty() ? ok() : old_password_would_stay();
}

Status Users::check_passwords(const acl::User& changed) const {
  if (!loop_.config().redis.replaced || changed.name != acl::kDefaultUser) return ok();
  const acl::PasswordHashes hashes = password_hashes();
  const bool keeps = hashes.empty() || std::ranges::count(changed.password_hashes, hashes[0]) > 0;
  return keeps ? ok() : old_password_would_stay();
}

void Users::change(ClientContext& client, std::string_view kind,
                   const std::vector<std::string>& words, AfterChange succeeded) {
  std::vector<std::string_view> args{"users", kind};
  args.insert(args.end(), words.begin(), words.end());
  size_t bytes = 0;
  for (const std::string& word : words) bytes += sizeof(std::string) + word.size();
  if (loop_.node.state.read_only.load() || !disk_admits(loop_.node.state, bytes, false)) {
    return client.reply().error(why_writes_are_refused(loop_.node.state));
  }
  if (bytes > kWriteBytesMax) return client.reply().error(kTooLongToWrite);
  parts_.cluster.settings().declare_now();  // the options must not undo this change
  Session& session = client.session();
  const RequestId request = client.reply_later().request();
  if (succeeded) after_change_[session.id] = std::move(succeeded);
  if (session.login.recent != nullptr) session.login.recent->changes_users = true;
  writes_.sign(logged_author(loop_.node, session));
  writes_.set_caller(caller_of(session));
  writes_.add({.slot = session.slot,
               .session_id = session.id,
               .changes_users = true,
               .request = request.number},
              session.protocol, args);
}

void Users::change_ended(uint64_t session_id, std::string_view reply,
                         std::function<void()> answer) {
  const auto after = after_change_.extract(session_id);
  after && !reply.starts_with('-') ? after.mapped()(std::move(answer)) : answer();
}

void Users::change_answered(Session& session, std::string_view reply) {
  if (session.login.recent == nullptr) return;
  session.login.recent->changes_users = false;
  if (!reply.starts_with('-')) return session.login.recent.reset();
  const acl::Caller caller = acl::Caller::decode(session.login.recent->caller);
  if (caller.may_log_in_as(session.account->user)) return;
  // The rest of its transaction is still to be run.
  forget_login(session);
  session.account = std::make_shared<const Account>();
  session.closing = true;
}

}  // namespace kvorum::server
