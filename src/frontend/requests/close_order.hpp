#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "frontend/core/node_services.hpp"
#include "frontend/requests/earlier_requests.hpp"
#include "frontend/requests/gate_chain.hpp"
#include "frontend/requests/refusals.hpp"
#include "resp/request_parser.hpp"

namespace holdfast::frontend {

// Ensures that a request that arrives after a connection was closed can't overtake the unfinished
// writes of that connection; see docs/internals/closes.md. Each connection has two duties:
//   - When it is closed, it enters the slots of its unfinished writes in the node's
//     AbandonedWrites, and removes them as these writes end.
//   - Its own requests are held while an earlier close has left a write for one of their slots.
class CloseOrder final : public HoldReason {
 public:
  static constexpr CallKinds kGuards = calls::kData | calls::kExec | calls::kWatch;

  CloseOrder(AbandonedWrites& abandoned, const Settings& settings, const kv::StateMachine& machine,
             const LocalReplica& replica, ClientState& client, const ReplyQueue& replies,
             const EarlierRequests& earlier, Refusals refusals, const Instant& now)
      : abandoned_(abandoned),
        settings_(settings),
        machine_(machine),
        replica_(replica),
        client_(client),
        replies_(replies),
        earlier_(earlier),
        refusals_(refusals),
        now_(now) {}
  ~CloseOrder() override;
  CloseOrder(const CloseOrder&) = delete;
  CloseOrder& operator=(const CloseOrder&) = delete;

  // Holds a command that must follow an abandoned write, and refuses it after the request timeout.
  Verdict admit(const ClientCall& call) {
    if (!abandoned_.empty()) {
      if (const Verdict verdict = follow_abandoned(call); !verdict.passes()) return verdict;
    }
    slots_.clear();
    has_write_ = false;
    add_slots(call, Uses::kWrites, client_.database);
    admitted_ = {replies_.next_number(), replies_.waiting(ReplyQueue::Path::kLog)};
    return Verdict::pass();
  }
  void note_outcome(const ClientCall& /*call*/, Verdict outcome) {
    if (replies_.waiting(ReplyQueue::Path::kLog) > admitted_.in_log)
      note_submitted(admitted_.request);
    if (outcome.is_done()) follows_ = {};
  }
  // Always lets the held command try again, because only admit() can tell whether it must still
  // wait. The connection is woken for such a try through AbandonedWrites::take_woken().
  bool is_released() const override { return true; }

  void note_answer(const replica::Completion& completion);
  // Gives newly received commands a full timeout. Until this is called, held commands share one
  // deadline, so that the commands of a pipeline don't each wait for a timeout of their own.
  void restart_timeout() { waits_since_.reset(); }

  // The input that a connection has received and not executed. The fields go from oldest to newest.
  struct Input {
    bool has_held_command;  // the parser's current command is held
    const resp::RequestParser& parser;
    const std::list<std::string>& backlog;
  };
  // Records that the client has closed the connection, with `input` still to be executed. Only the
  // first call has an effect.
  void note_close(const Input& input);
  // Must be called when the connection has run all of its input, or will ignore the rest.
  void end_input();
  // Must be called when a request may have been dropped without a reply.
  void forget_dropped();
  bool has_abandoned_writes() const {
    return close_ != 0 && (!pending_.empty() || !input_.empty() || keyless_ != 0);
  }
  bool is_input_awaited() const { return abandoned_.is_input_awaited(close_); }

 private:
  using Stage = AbandonedWrites::Stage;
  enum class Uses : bool { kAll, kWrites };
  struct Pending {
    std::uint64_t request = 0;
    std::uint16_t slot = 0;
    bool is_answered = false;
  };
  // The state of the reply queue when admit() passed a command.
  struct Admitted {
    std::uint64_t request = 0;  // the number of the next request
    std::size_t in_log = 0;     // the count of pending requests that go through the log
  };

  Verdict follow_abandoned(const ClientCall& call);
  bool is_ordered_by_log(const ClientCall& call) const;
  Verdict give_up(const ClientCall& call);
  // These append to `slots_` the slots that commands use. `database` is nullopt if it is unknown.
  void add_slots(const ClientCall& call, Uses uses, std::optional<std::uint32_t> database);
  void add_slots_of_command(const kv::Call& call, Uses uses, std::optional<std::uint32_t> database);
  void add_slots_of_input(const Input& input);
  void note_submitted(std::uint64_t request);

  AbandonedWrites& abandoned_;
  const Settings& settings_;
  const kv::StateMachine& machine_;
  const LocalReplica& replica_;
  ClientState& client_;
  const ReplyQueue& replies_;
  const EarlierRequests& earlier_;
  Refusals refusals_;
  const Instant& now_;

  Admitted admitted_;
  std::vector<std::uint16_t> slots_;  // scratch space, reused to avoid allocations
  bool has_write_ = false;            // add_slots() has met a write, even one without slots
  std::deque<Pending> pending_;       // submitted writes in order, from the oldest unanswered one
  std::set<std::uint16_t> doubtful_;  // slots of the writes that have got UNKNOWN before the close
  std::vector<std::uint16_t> input_;  // slots of the writes that were in the input at the close
  std::uint64_t close_ = 0;           // the sequence number of this connection's close, or zero
  // The last unanswered write that has no slot, such as PUBLISH, or zero. Nobody
  // waits for it, but the connection must stay, so that an outage can withdraw it.
  std::uint64_t keyless_ = 0;
  // The value of AbandonedWrites::last_close() when the held command arrived. The command does not
  // wait for connections that were closed later.
  std::optional<std::uint64_t> follows_;
  std::optional<Instant> waits_since_;
};

}  // namespace holdfast::frontend
