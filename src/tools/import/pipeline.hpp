#pragma once

#include <cstdint>
#include <deque>
#include <ranges>
#include <string>
#include <vector>

#include "tools/import/destination.hpp"

namespace holdfast::tools::importing {

// Sends the writes of an import in order, each exactly once. A Write is a command or a transaction.
// The pipeline batches many writes into a Step, which is sent as one transaction. It keeps each
// step until the target has acknowledged it, and retries it at another node after a failure.
//
// A Guard keeps a retried step from being executed twice. If the target also checks the order of
// the steps, several can be in flight. Otherwise only the next step's commands are sent ahead, and
// its EXEC waits until the previous step is acknowledged.
class Pipeline {
 public:
  struct Command {
    enum class Role : std::uint8_t { kPlain, kMulti, kExec };
    Place place;
    std::uint32_t database = 0;
    Role role = Role::kPlain;
    std::string request = {};
    std::string error = {};    // the error reply to the latest attempt, if any
    bool is_declined = false;  // the reply was null or zero, as when NX finds the key existing
    Words existing_keys = {};  // the reply to IMPORT INSERT
  };
  struct Write {
    std::vector<Command> commands = {};
    std::size_t bytes = 0;
    // The position in the source's stream, and its selected database, after this write.
    std::uint64_t offset = 0;
    std::uint32_t database = 0;
    bool is_bare = false;       // must be sent outside a step's transaction
    bool changes_data = false;  // if true, it must not be executed twice
    bool is_dropped = false;    // has failed, and is omitted from retries

    void add(Command command, Args args);
  };
  using Writes = std::ranges::subrange<std::deque<Write>::iterator>;

  struct Step {
    std::size_t writes = 0;
    bool is_bare = false;    // sent without a transaction, and so not protected against duplicates
    bool is_closed = false;  // completely sent, so the target may have executed it
    // The command behind each request sent, or null for one that the pipeline adds, such as MULTI.
    std::vector<Command*> sent = {};
    std::size_t answered = 0;
    std::string passing_error = {};  // the first transient error of any request
    std::string own_error = {};      // the first error of a request the pipeline added, except EXEC
    std::string exec_error = {};
  };
  struct Verdict {
    std::size_t done = 0;  // the number of finished writes; the rest are retried
    bool halves = false;   // retry in smaller steps, in case the batch has hit a limit
    bool waits = false;    // retry at another node, or after a pause
  };

  class Guard {
   public:
    virtual ~Guard() = default;
    // Prepares a new connection, and leaves it in database 0.
    virtual void greet(Cluster::Node& /*node*/) {}
    // Called when the connection is lost. Throws Failure if the import can't go on with a new one.
    virtual void check_repeatable(bool /*is_oldest_step_bare*/) {}
    virtual bool joins(const Write& /*write*/) { return true; }
    // Returns the command that opens a step, by which the target checks the order of the steps.
    // The result is empty if the order is not checked. `first` is the number of the step's first
    // write, counted from 1.
    virtual Words first_command(std::uint64_t /*first*/, Writes /*writes*/) { return {}; }
    virtual Words exec_command() { return {"EXEC"}; }
    // Called when the oldest step has all its replies, to decide what to retry. May throw Failure.
    virtual Verdict settle(const Step& step, Writes writes) = 0;
  };

  Pipeline(Environment& environment, Cluster& cluster, Guard& guard, Duration patience)
      : environment_(environment),
        cluster_(environment, cluster.group(), cluster.access()),
        guard_(guard),
        patience_(patience) {}

  // add() and send_all() block while too many writes are unacknowledged. flush() blocks until all
  // writes are acknowledged. All three throw LinkLost if no step succeeds within the timeout
  // `patience`. The pipeline remains usable after they throw Interrupted.
  void add(Write write);
  void send_all() { send(false); }
  void flush() { send(true); }

  // The pipeline's own connection. Callers may use it right after flush(), when no reply is
  // pending.
  Cluster& cluster() { return cluster_; }
  std::uint64_t confirmed() const { return confirmed_; }  // the number of acknowledged writes
  std::uint64_t confirmed_offset() const { return confirmed_offset_; }
  std::size_t unconfirmed() const { return writes_.size(); }
  // Whether an earlier attempt of the oldest step has got no answer, and so may have been executed.
  bool is_in_doubt() const { return is_in_doubt_; }
  // Returns the oldest step's writes if that step may have been executed, or else an empty range.
  Writes doubtful_writes();

 private:
  static constexpr std::size_t kStepWritesMax = 1000;

  void send(bool is_all_due);
  void cut_steps();
  void transmit(Link& link);
  void encode(Step& step, std::size_t first, std::string& out);
  void receive(Link& link);
  void take_back_steps(Link& link);
  void forget_connection();
  Writes writes_at(std::size_t first, std::size_t count);

  Environment& environment_;
  Cluster cluster_;
  Guard& guard_;
  Duration patience_;
  std::uint64_t confirmed_ = 0;
  std::uint64_t confirmed_offset_ = 0;
  std::deque<Write> writes_;  // all unacknowledged writes
  std::deque<Step> steps_;    // the batches formed from the front of writes_
  struct {
    std::size_t writes = 0;
    std::size_t bytes = 0;
  } uncut_;  // the writes that are not in a step yet
  std::size_t step_writes_max_ = kStepWritesMax;
  std::size_t stale_replies_ = 0;  // replies to cancelled steps, which must be skipped
  bool is_in_doubt_ = false;
  bool is_ordered_ = false;  // the target checks the steps' order, so several may be in flight
};

}  // namespace holdfast::tools::importing
