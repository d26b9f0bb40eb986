#pragma once

#include <memory>
#include <optional>

#include "frontend/core/login.hpp"
#include "frontend/requests/earlier_requests.hpp"
#include "frontend/requests/gate_chain.hpp"
#include "frontend/requests/login_guard.hpp"
#include "frontend/requests/refusals.hpp"
#include "frontend/requests/shard_checks.hpp"
#include "frontend/requests/subscriber.hpp"

// A gate checks a command before it runs, and may hold or refuse it. This file has the small gates,
// in the order of make_gates(). Their `now_` is a reference to the time of the connection's current
// event.

namespace holdfast::frontend {

// Holds a command until the connection's earlier requests are answered, if the command or one of
// those requests must run alone.
class OverlapGate {
 public:
  static constexpr CallKinds kGuards = calls::kAll;

  OverlapGate(const kv::StateMachine& machine, const Transaction& transaction,
              EarlierRequests& earlier, Subscriber& subscriber)
      : machine_(machine), transaction_(transaction), earlier_(earlier), subscriber_(subscriber) {}

  Verdict admit(const ClientCall& call) {
    // Wait for a pending SELECT or SUBSCRIBE. SELECT decides this command's database, and after
    // SUBSCRIBE this command may be forbidden.
    if (earlier_.changes_context) return earlier_.hold_for_all();
    // A command in which other shards take part must run alone, because this shard's log can't keep
    // it in order with the rest of the pipeline.
    const bool is_for_shards = involves_other_shards(machine_, call) && !transaction_.is_open();
    if ((is_for_shards || earlier_.runs_alone) && earlier_.exist()) return earlier_.hold_for_all();
    earlier_.runs_alone = is_for_shards;
    subscriber_.forget_changes();
    return Verdict::pass();
  }

 private:
  const kv::StateMachine& machine_;
  const Transaction& transaction_;
  EarlierRequests& earlier_;
  Subscriber& subscriber_;
};

// Disconnects a client that asks for data on a connection that is reserved for operators.
class OperatorGate {
 public:
  static constexpr CallKinds kGuards = calls::kAll;

  explicit OperatorGate(Refusals refusals) : refusals_(refusals) {}

  void reserve() { is_reserved_ = true; }
  Verdict admit(const ClientCall& call) { return is_reserved_ ? check(call) : Verdict::pass(); }

 private:
  Verdict check(const ClientCall& call);

  Refusals refusals_;
  bool is_reserved_ = false;
};

// Holds commands during CLIENT PAUSE. The node wakes all connections when the pause ends.
class PauseGate final : public HoldReason {
 public:
  static constexpr CallKinds kGuards = calls::kAll;

  PauseGate(const NodeServices& services, const ClientState& client, resp::RequestParser& parser,
            const Instant& now)
      : pause_(services.shared.pause),
        services_(services),
        client_(client),
        parser_(parser),
        now_(now) {}

  Verdict admit(const ClientCall& call) { return pause_ ? hold_if_paused(call) : Verdict::pass(); }
  bool is_released() const override { return !is_paused(resolve_at(services_, parser_.args())); }
  bool is_deliberate() const override { return true; }
  bool blocks_client() const override { return true; }

 private:
  Verdict hold_if_paused(const ClientCall& call);
  bool is_paused(const ClientCall& call) const;
  bool counts_as_write(const kv::Call& call) const;

  std::optional<SharedState::Pause>& pause_;
  const NodeServices& services_;
  const ClientState& client_;
  resp::RequestParser& parser_;
  const Instant& now_;
};

// Refuses a local command that is unknown, malformed or not permitted. Commands on data are checked
// later by Executor::refuse(), because their checks depend on the shard that executes them.
class ValidityGate {
 public:
  static constexpr CallKinds kGuards = calls::kLocal | calls::kWatch | calls::kExec;

  explicit ValidityGate(ConnectionContext& context) : c_(context) {}

  Verdict admit(const ClientCall& call);

 private:
  ConnectionContext& c_;
};

// Holds a LocalCommand until the connection's earlier requests are answered, unless its row says
// that it may run at once. REQUIRES: the call has passed ValidityGate.
class LocalOrderGate {
 public:
  static constexpr CallKinds kGuards = calls::kLocal | calls::kWatch;

  LocalOrderGate(const EarlierRequests& earlier, const std::unique_ptr<Executor>& executor)
      : earlier_(earlier), executor_(executor) {}

  Verdict admit(const ClientCall& call) {
    if (call.local->needs_earlier_replies() && earlier_.exist()) return earlier_.hold_for_all();
    return executor_->admits(call) ? Verdict::pass() : Verdict::hold(*executor_);
  }

 private:
  const EarlierRequests& earlier_;
  // This is a reference to the pointer, because the connection replaces its executor when the store
  // gets a second shard.
  const std::unique_ptr<Executor>& executor_;
};

// Delays a login from an address that has sent wrong passwords. The node wakes the connections that
// LoginDelays::take_ready() names.
class LoginDelayGate final : public HoldReason {
 public:
  static constexpr CallKinds kGuards = calls::kLocal;

  LoginDelayGate(LoginDelays& delays, const ClientState& client, const Instant& now)
      : delays_(delays), client_(client), now_(now) {}

  Verdict admit(const ClientCall& call);
  void note_outcome(const ClientCall& call, Verdict outcome) {
    if (outcome.is_done() && call.is(LocalCommand::Kind::kBeforeAuth)) login_at_.reset();
  }
  bool is_released() const override { return login_at_ <= now_; }
  bool is_deliberate() const override { return true; }

 private:
  LoginDelays& delays_;
  const ClientState& client_;
  const Instant& now_;
  std::optional<Instant> login_at_;  // when the current login may be tried
};

// Holds a login that would fail, until this node has applied all acknowledged changes. One of those
// changes may create the user or set the password.
class NewestUsersGate {
 public:
  static constexpr CallKinds kGuards = calls::kLocal;

  explicit NewestUsersGate(LoginGuard& login) : login_(login) {}

  Verdict admit(const ClientCall& call) {
    if (!call.is(LocalCommand::Kind::kBeforeAuth)) return Verdict::pass();
    return login_.hold_for_login(call.args);
  }

 private:
  LoginGuard& login_;
};

// During an election, holds the SENTINEL commands that depend on who leads. The node wakes the
// connections of the sentinel port when Cluster::link() changes.
class ElectionGate final : public HoldReason {
 public:
  static constexpr CallKinds kGuards = calls::kLocal;

  explicit ElectionGate(const Cluster& cluster) : cluster_(cluster) {}

  Verdict admit(const ClientCall& call) const {
    const bool waits = call.is(LocalCommand::Kind::kAfterElection) && !is_released();
    return waits ? Verdict::hold(*this) : Verdict::pass();
  }
  bool is_released() const override { return cluster_.link() != Link::kElecting; }

 private:
  const Cluster& cluster_;
};

// Holds a pop until a node that has just started knows whether its elements can return. The node
// wakes all connections when PopLedger::rules() changes.
class PopGate final : public HoldReason {
 public:
  static constexpr CallKinds kGuards = calls::kData;

  PopGate(const PopLedger& ledger, Refusals refusals) : ledger_(ledger), refusals_(refusals) {}

  Verdict admit(const ClientCall& call) {
    return ledger_.rules() == PopLedger::Rules::kKnown ? Verdict::pass() : hold_if_pop(call);
  }
  bool is_released() const override { return ledger_.rules() != PopLedger::Rules::kAwaited; }

 private:
  Verdict hold_if_pop(const ClientCall& call);

  const PopLedger& ledger_;
  Refusals refusals_;
};

}  // namespace holdfast::frontend
