// What a client's user may do; see kv::User. Users change while clients are connected.

#include <utility>

#include "frontend/connection.hpp"
#include "frontend/login.hpp"
#include "frontend/text.hpp"
#include "kv/core/key_positions.hpp"
#include "kv/core/placed_command.hpp"
#include "kv/core/text.hpp"
#include "kv/machine/rights.hpp"

namespace holdfast::frontend {

namespace {

using kv::Denial;
using kv::Reply;

std::string_view reason_of(const Denial& denial) {
  switch (denial.reason) {
    case Denial::Reason::kCommand:
      return "command";
    case Denial::Reason::kKey:
      return "key";
    case Denial::Reason::kChannel:
      break;
  }
  return "channel";
}

}  // namespace

std::optional<Reply> Connection::refuse_access(const kv::CommandSpec& spec, kv::Args args) const {
  if (spec.name.starts_with('|')) return std::nullopt;  // comes from WATCH, which was checked
  const kv::User* user = services_.machine.users().find(client_.user);
  const auto denial =
      user == nullptr ? std::optional(Denial{.object = spec.name}) : user->check(spec, args);
  if (!denial) return std::nullopt;
  Statistics& statistics = services_.shared.statistics;
  statistics.acl_log.add({.reason = reason_of(*denial),
                          .context = client_.transaction.is_open() ? "multi" : "toplevel",
                          .object = std::string(denial->object),
                          .user = client_.user,
                          .client = describe(now_),
                          .at = now_},
                         statistics.tunables.acllog_length_max);
  return kv::no_permission(*denial);
}

// The right password must wait as well. Otherwise, somebody could tell from a missing answer that a
// password is wrong, and try the next one on another connection at once.
bool Connection::must_delay_login(kv::Args args) {
  if (!credentials_in(args)) return false;
  if (!login_at_) {
    LoginDelays& delays = services_.shared.login_delays;
    login_at_ = now_ + delays.delay(now_, client_.address);
    if (*login_at_ > now_) delays.wait(client_.id, *login_at_);
  }
  return *login_at_ > now_;
}

void Connection::end_login_delay(Instant now) {
  now_ = now;
  if (hold_ == Hold::kUntilLoginMayBeTried) process_input();
}

// Another node may have created the user, or changed its password, a moment ago. So before this
// node refuses a login, it makes sure that it knows every change that was answered: it waits for a
// linearizable read. Without a leader there can be no new change.
bool Connection::must_ask_for_user(kv::Args args) {
  if (std::exchange(users_asked_, std::nullopt)) return false;
  const auto credentials = credentials_in(args);
  if (!credentials || !services_.cluster.leader()) return false;
  if (is_right_password(client_, *credentials, settings_, services_)) return false;
  users_asked_ = read_anything();
  return true;
}

// When this read is answered, the node knows all changes of users that were acknowledged before.
// The client does not get the reply.
std::uint64_t Connection::read_anything() {
  const auto request =
      replies_.expect(ReplyQueue::Path::kRead, {client_.protocol, true}, 0, "auth");
  constexpr std::array<std::string_view, 1> kAnyRead{"dbsize"};
  services_.replica.submit({client_.id, request}, Read{kAnyRead});
  return request;
}

// The client may have logged in with a password that was revoked while this node was down or cut
// off. So before its first command that needs the cluster, the node reads from the cluster and
// checks the login again. Other commands, such as INFO, must work without a majority.
Connection::Login Connection::confirm_login(kv::Args args) {
  if (!would_log_in_again(client_, services_)) {
    fail("NOAUTH the password or the user of this connection is no longer valid");
    return Login::kRefused;
  }
  const bool is_open_to_all =
      settings_.password.empty() && !client_.certificate_user && !services_.replica.has_users();
  if (confirmation_ ? !confirmation_->reply.is_error() : is_open_to_all) {
    client_.is_unconfirmed = !confirmation_ && !services_.replica.is_current();
    confirmation_.reset();
    return Login::kSuffices;
  }
  const kv::CommandSpec* data = kv::find_command(args);
  const LocalCommand* local = args.size() > 1 ? find_local(args[0], args[1]) : nullptr;
  if (local == nullptr) local = find_local(args[0]);
  // A transaction that needs the cluster has waited, or failed, before its EXEC.
  if (local != nullptr && local->kind == LocalKind::kExec) return Login::kSuffices;
  const bool accepts_stale = !client_.transaction.is_open() && data != nullptr &&
                             !data->is_write() && client_.max_stale > Duration();
  const bool needs_cluster =
      data != nullptr ? !accepts_stale
                      : local != nullptr && (local->run == nullptr || local->submit != nullptr ||
                                             local->spec.name == "monitor");
  if (!needs_cluster) return Login::kSuffices;
  if (!confirmation_) {
    confirmation_ = Confirmation{.request = read_anything()};
    return Login::kIsBeingConfirmed;
  }
  client_.transaction.mark_failed();
  if (local != nullptr && local->kind == LocalKind::kWatch) client_.transaction.fail_watch();
  const kv::Args once = kv::command_in_once(args);
  if (once.size() == 1 && same_word(once[0], "exec")) client_.transaction = {};
  reject({}, confirmation_->reply);
  return Login::kRefused;
}

void Connection::users_changed(Instant now) {
  now_ = now;
  if (!client_.authenticated) {
    log_in_at_first(client_, settings_, services_);
    return apply_limits();
  }
  const kv::User* user = services_.machine.users().find(client_.user);
  const bool is_first_default =
      client_.user == kv::kDefaultUser && client_.user_created_at == Index();
  if (user == nullptr && is_first_default) return;
  client_.is_restricted = user == nullptr || !user->has_all_rights();
  rights_changed_at_ = replies_.next_number();
  const bool is_same =
      user != nullptr && (is_first_default || user->created_at == client_.user_created_at);
  if (is_same && !hears_forbidden(*user)) return;
  client_.closing = true;
  end_of_input();  // ends its waiting, too
}

// Whether the client gets messages to which its user has lost the right.
bool Connection::hears_forbidden(const kv::User& user) const {
  if (client_.is_monitor && user.check(find_local("monitor")->spec, {})) return true;
  using Kind = Subscriptions::Kind;
  for (const Kind kind : {Kind::kChannel, Kind::kPattern, Kind::kShardChannel}) {
    for (const std::string& name : services_.shared.subscriptions.names_of(client_.id, kind)) {
      if (!user.may_use_channel(name, kind == Kind::kPattern)) return true;
    }
  }
  return false;
}

// The user's rights have changed since this request was accepted. Another node may have reported
// the change as done before the client sent the request. Then the client must not get what it
// reads. The reply to a write says that it was executed, so that one stays.
Reply Connection::check_again(std::uint64_t request, Reply reply,
                              const replica::Timings& timings) const {
  if (!client_.is_restricted) return reply;
  std::vector<std::string_view> words;
  if (subscribing_.empty()) {
    Reader in(timings.command);
    kv::get_command(in, words);
  } else {
    words.assign(subscribing_.begin(), subscribing_.end());
    words.insert(words.begin(), replies_.name_of(request));
  }
  if (words.empty()) return reply;
  const kv::PlacedCommand placed(words);
  const kv::CommandSpec* spec = find_spec(placed.words);
  const bool is_in_log = replies_.path_of(request) == ReplyQueue::Path::kLog;
  if (spec == nullptr || (is_in_log && spec->is_write())) return reply;
  // The replicas have checked what the script does, unless its user had all rights before.
  if (kv::runs_script(*spec, placed.words) && !placed.limits.user) {
    return Reply::error("NOPERM the rights of this user have changed; send the script again");
  }
  auto refusal = refuse_access(*spec, placed.words);
  return refusal ? std::move(*refusal) : std::move(reply);
}

void Connection::report_change(const kv::CommandSpec& spec, kv::Args args) const {
  if ((spec.flags & kv::flag::kLogged) == 0) return;
  constexpr std::size_t kBytesMax = 1024;
  std::string command;
  for (const std::string_view word : kv::without_passwords(args)) {
    if (command.size() < kBytesMax)
      command += (command.empty() ? "" : " ") + kv::printable(word, 128);
  }
  services_.audit.report_change(
      "the client at " + client_.address + " (user " + quoted(client_.user) + ")", command);
}

}  // namespace holdfast::frontend
