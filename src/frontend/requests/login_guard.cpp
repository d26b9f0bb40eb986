#include "frontend/requests/login_guard.hpp"

#include <utility>

#include "frontend/requests/data_checks.hpp"
#include "frontend/requests/shard_checks.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {

Verdict LoginGuard::hold_for_login(kv::Args args) {
  const auto credentials = credentials_in(args);
  // Another node may have created the user, or changed its password, a moment ago. So before this
  // node refuses a login, it makes sure that it knows every change that was answered: it waits for
  // a linearizable read. Without a leader there can be no new change, but a node that has just
  // started may not have heard from the leader yet.
  const bool may_lack_changes =
      c_.services.cluster.leader() ||
      (!c_.services.replica.is_current() && c_.services.cluster.link() == Link::kElecting);
  if (!has_asked_for_user_) c_.client.are_users_loading = false;
  has_asked_for_user_ = !has_asked_for_user_ && credentials && may_lack_changes &&
                        !c_.services.is_sentinel() &&
                        !is_right_password(c_.client, *credentials, c_.settings, c_.services);
  return has_asked_for_user_ ? ask_for_users(false) : Verdict::pass();
}

// When this read is answered, the node knows all changes of users that were acknowledged before.
// The client does not get the reply.
Verdict LoginGuard::ask_for_users(bool confirms) {
  const auto request = c_.out.replies.expect(ReplyQueue::Path::kRead, {c_.client.protocol, true}, 0,
                                             find_local("auth")->spec);
  c_.out.replies.purpose_of(request).kind = ReplyQueue::LoginRead{confirms};
  c_.read_anything(request, true);
  return c_.earlier.hold_for_all();
}

void LoginGuard::read_answered(const ReplyQueue::LoginRead& read, const kv::Reply& reply) {
  if (read.confirms) confirmation_ = reply;
  // The read also fails if the replay of the log takes longer than `request-timeout`.
  const bool replays_log = c_.services.cluster.leader() && !c_.services.replica.is_current();
  c_.client.are_users_loading =
      reply.is_error(resp::ErrorCode::kLoading) || (reply.is_error() && replays_log);
}

// The client may have logged in with a password that was revoked while this node was down or cut
// off. So before its first command that needs the cluster, the node reads from the cluster and
// checks the login again. Other commands, such as INFO, must work without a majority.
//
// A node of a shard also reads first if it has no passwords, because it routes the command by the
// shards and slots that it knows.
Verdict LoginGuard::confirm(const ClientCall& call) {
  if (!would_log_in_again(c_.client, c_.settings, c_.services)) {
    c_.fail(resp::error_text(resp::ErrorCode::kNoAuth,
                             {"the password or the user of this connection is no longer valid"}));
    return Verdict::done();
  }
  const bool needs_no_read = c_.settings.password.empty() && !c_.client.certificate_user &&
                             !c_.services.replica.has_users() && !c_.settings.shard_listen &&
                             !is_of_shards(c_);
  if (confirmation_ ? !confirmation_->is_error() : needs_no_read) {
    c_.client.is_unconfirmed = !confirmation_ && !c_.services.replica.is_current();
    confirmation_.reset();
    return Verdict::pass();
  }
  using enum LocalCommand::Kind;
  // A transaction that needs the cluster has waited, or failed, before its EXEC. Peers are only
  // asked if they are there.
  if (call.is(kExec) || call.is(kAsksPeers)) return Verdict::pass();
  const LocalCommand* local = call.local != nullptr ? call.local : call.first;
  // Like a stale read, this shows only a state in which the login is valid. RAFT ENTRIES has its
  // own check for the entries that the node has not applied.
  if (local != nullptr && local->saves_survivor && c_.services.cluster.link() != Link::kUp)
    return Verdict::pass();
  const bool needs_cluster =
      call.is_on_data() ? c_.client.transaction.is_open() || call.outer()->is_write() ||
                              c_.client.max_stale <= Duration()
                        : local != nullptr && (local->run == nullptr || local->submit != nullptr ||
                                               call.is(kMonitor));
  if (!needs_cluster) return Verdict::pass();
  const bool knows_others = c_.client.read_only || c_.client.cluster_aware;
  if (knows_others && c_.services.cluster.is_catching_up()) confirmation_ = catching_up();
  if (!confirmation_) return ask_for_users(true);
  c_.client.transaction.mark_failed();
  if (call.is(kWatch)) c_.client.transaction.fail_watch();
  if (call.is_exec_in_once()) c_.client.transaction = {};
  return c_.reject({}, *confirmation_);
}

bool LoginGuard::users_changed() {
  if (!c_.client.authenticated) {
    log_in_at_first(c_.client, c_.settings, c_.services);
    if (c_.client.authenticated) audit_certificate(c_.client, c_.settings, c_.services);
    return c_.apply_limits(), true;
  }
  const kv::User* user = c_.services.machine.users().find(c_.client.user);
  const bool is_first_default =
      c_.client.user == kv::kDefaultUser && c_.client.user_created_at == Index();
  if (user == nullptr && is_first_default) return true;
  c_.client.is_restricted = user == nullptr || !user->has_all_rights();
  rights_changed_at_ = c_.out.replies.next_number();
  const bool is_same =
      user != nullptr && (is_first_default || user->created_at == c_.client.user_created_at);
  return is_same && !hears_forbidden(*user);
}

// Whether the client gets messages to which its user has lost the right.
bool LoginGuard::hears_forbidden(const kv::User& user) const {
  if (c_.client.is_monitor && user.check(find_local("monitor")->spec, {})) return true;
  using enum Subscriptions::Kind;
  for (const Subscriptions::Kind kind : {kChannel, kPattern, kShardChannel}) {
    for (const std::string& name : c_.services.shared.subscriptions.names_of(c_.client.id, kind)) {
      if (!user.may_use_channel(name, kind == kPattern)) return true;
    }
  }
  return false;
}

// The user's rights have changed since this request was accepted. Another node may have reported
// the change as done before the client sent the request. Then the client must not get what it
// reads. The reply to a write says that it was executed, so that one stays.
std::optional<kv::Reply> LoginGuard::check_again(std::uint64_t request,
                                                 const kv::Call& call) const {
  const kv::Command* spec = call.outer();
  if (!c_.client.is_restricted || spec == nullptr) return std::nullopt;
  if (c_.out.replies.path_of(request) == ReplyQueue::Path::kLog && spec->is_write())
    return std::nullopt;
  if (call.has(kv::flag::kTransaction)) return std::nullopt;  // it was checked when it ran
  // The replicas have checked what the script does, unless its user had all rights before.
  if (call.has(kv::flag::kRunsScript) && !call.limits.user) {
    return kv::Reply::error(resp::ErrorCode::kNoPermission,
                            {"the rights of this user have changed; send the script again"});
  }
  return refuse_access(c_, call);
}

}  // namespace holdfast::frontend
