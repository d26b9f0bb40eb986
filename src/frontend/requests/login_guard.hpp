#pragma once

#include <optional>

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// Keeps a client's login valid while users change at other nodes, and slows down guesses.
class LoginGuard {
 public:
  explicit LoginGuard(ConnectionContext& context) : c_(context) {}

  enum class Verdict : std::uint8_t { kSuffices, kIsBeingConfirmed, kRefused };
  // Called before each command of a client whose login is unconfirmed; see ClientState.
  Verdict confirm(const ClientCall& call);
  // Called before AUTH and HELLO.
  Hold hold_for_login(kv::Args args);
  bool may_try_login() const { return login_at_ <= c_.now; }
  void read_answered(const ReplyQueue::LoginRead& read, const kv::Reply& reply);
  // One failed confirmation refuses a whole pipeline. The next commands get another attempt.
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
  void ask_for_users(bool confirms);
  bool hears_forbidden(const kv::User& user) const;

  ConnectionContext& c_;
  std::optional<Instant> login_at_;        // when the login that has arrived may be tried
  bool has_asked_for_user_ = false;        // for the login that has arrived
  std::optional<kv::Reply> confirmation_;  // the reply to the read of confirm()
  std::uint64_t rights_changed_at_ = 0;    // requests with lower numbers are checked again
};

}  // namespace holdfast::frontend
