#pragma once

namespace holdfast::frontend {

// A reason why a parsed command can't run yet. The connection keeps the command in its parser, and
// runs no later command. After each event, the connection calls is_released(). If that returns
// true, the command goes through all admission checks ("gates") again. Code that ends a hold from
// outside the connection must call Connection::wake().
class HoldReason {
 public:
  virtual ~HoldReason() = default;

  // Whether another attempt is worthwhile. That attempt may hold the command again.
  virtual bool is_released() const = 0;
  // Whether the node delays the client on purpose, as with CLIENT PAUSE. Suppose that the client
  // disconnects with writes left in its input. Normally, other clients wait until those writes are
  // done; see CloseOrder. But if the delay is deliberate, the writes are dropped instead.
  virtual bool is_deliberate() const { return false; }
  // Whether the client counts as blocked, as it does in BLPOP.
  virtual bool blocks_client() const { return false; }
};

// The outcome of offering a command to a gate (a check that the command must pass), or to the code
// that executes the command.
class [[nodiscard]] Verdict {
 public:
  // The command goes on to the next step.
  static Verdict pass() { return {nullptr, true}; }
  // The command was submitted, answered or refused, so the connection may parse the next one.
  static Verdict done() { return {nullptr, false}; }
  // The command was not executed, and must be offered again. REQUIRES: `reason` outlives the hold.
  static Verdict hold(const HoldReason& reason) { return {&reason, false}; }

  bool passes() const { return passes_; }
  bool is_done() const { return !passes_ && reason_ == nullptr; }
  // Returns null unless the command is held.
  const HoldReason* reason() const { return reason_; }
  bool operator==(const Verdict&) const = default;

 private:
  Verdict(const HoldReason* reason, bool passes) : reason_(reason), passes_(passes) {}

  const HoldReason* reason_;
  bool passes_;
};

}  // namespace holdfast::frontend
