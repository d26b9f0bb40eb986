#pragma once

#include <optional>

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// Checks a client's login and rights against changes of users, which this node may learn of late.
class LoginGuard {
 public:
  explicit LoginGuard(ConnectionContext& context) : c_(context) {}

  // Checks a login again that was accepted while this node may not have known the newest users.
  // Called before each command while ClientState::is_unconfirmed is set.
  Verdict confirm(const ClientCall& call);
  // Holds an AUTH or HELLO that would fail, until this node has caught up with changes of users.
  Verdict hold_for_login(kv::Args args);
  void read_answered(const ReplyQueue::LoginRead& read, const kv::Reply& reply);
  // If the read of confirm() has failed, the commands already received get the same error. This
  // call lets new commands try the read again.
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
  Verdict ask_for_users(bool confirms);
  bool hears_forbidden(const kv::User& user) const;

  ConnectionContext& c_;
  bool has_asked_for_user_ = false;  // the current login has already waited for ask_for_users()
  std::optional<kv::Reply> confirmation_;  // the reply to the read of confirm()
  std::uint64_t rights_changed_at_ = 0;    // requests with lower numbers are checked again
};

}  // namespace holdfast::frontend
