#pragma once

namespace holdfast::frontend {

// A reason why a parsed command can't run yet. The connection keeps the command in its parser, and
// runs no later one. Whenever the connection has handled an event, it calls is_released(). If that
// returns true, the command is offered to all gates again. Code that ends a hold from outside the
// connection must call Connection::wake().
class HoldReason {
 public:
  virtual ~HoldReason() = default;

  // Whether another attempt is worthwhile. That attempt may hold the command again.
  virtual bool is_released() const = 0;
  // Whether the node delays the client on purpose, as with CLIENT PAUSE. This matters if the client
  // disconnects with writes left in its input. Other clients normally wait for such writes (see
  // CloseOrder). During a deliberate delay, the input is dropped instead of making them wait.
  virtual bool is_deliberate() const { return false; }
  // Whether the client counts as blocked, as it does in BLPOP.
  virtual bool blocks_client() const { return false; }
};

// The outcome of offering a command to a gate, or to the code that executes the command.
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
