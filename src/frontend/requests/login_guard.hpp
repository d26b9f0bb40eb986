#pragma once

#include <optional>

#include "frontend/core/login.hpp"
#include "frontend/requests/connection_context.hpp"
#include "frontend/requests/gate_chain.hpp"

namespace holdfast::frontend {

// Rechecks a client's login and rights, because ACL changes may reach this node with a delay.
class LoginGuard {
 public:
  static constexpr CallKinds kGuards = calls::kAll;

  explicit LoginGuard(ConnectionContext& context) : c_(context) {}

  // Rechecks a login that this node accepted while its list of users may have been stale. The
  // command may be held while the node catches up by a linearizable read.
  Verdict admit(const ClientCall& call) {
    const bool is_in_doubt = c_.client.is_unconfirmed && c_.client.authenticated;
    return is_in_doubt && !credentials_in(call.words) ? confirm(call) : Verdict::pass();
  }
  // Holds an AUTH or HELLO that would fail, until this node has caught up with changes of users.
  Verdict hold_for_login(kv::Args args);
  void read_answered(const ReplyQueue::LoginRead& read, const kv::Reply& reply);
  // Forgets that confirm() has failed to catch up, so that the new commands try again. Until this
  // call, each command that needs the cluster gets the error of that failed attempt.
  void input_arrived() {
    if (confirmation_ && confirmation_->is_error()) confirmation_.reset();
  }

  // Returns false if the connection must be closed.
  bool users_changed();
  bool have_rights_changed_since(std::uint64_t request) const {
    return request < rights_changed_at_;
  }
  // Returns an error if the client must not get the reply to this pending request any more.
  std::optional<kv::Reply> check_again(std::uint64_t request, const kv::Call& call) const;

 private:
  Verdict confirm(const ClientCall& call);
  Verdict ask_for_users(bool confirms);
  bool hears_forbidden(const kv::User& user) const;

  ConnectionContext& c_;
  bool has_asked_for_user_ = false;  // the current login has already waited for ask_for_users()
  std::optional<kv::Reply> confirmation_;  // the reply to the catch-up read that confirm() sent
  // The number of the first request after the users last changed. Earlier requests were accepted
  // under the old rights, so they are checked again.
  std::uint64_t rights_changed_at_ = 0;
};

}  // namespace holdfast::frontend
