#pragma once

#include <cstdint>
#include <deque>
#include <ranges>
#include <string>
#include <vector>

#include "tools/import/destination.hpp"

namespace holdfast::tools::importing {

// Sends the writes of an import in their order, and each exactly once. A write is a command or a
// transaction. The pipeline joins many writes to a step, which is one transaction. It keeps each
// step until the cluster has confirmed it, and repeats it at another node if its node fails.
//
// A Guard keeps a repeated step from being executed twice. If the cluster also checks the order of
// the steps, several are under way. Otherwise only the commands of the next step are sent ahead,
// and its EXEC waits until the step before it is confirmed.
class Pipeline {
 public:
  struct Command {
    enum class Role : std::uint8_t { kPlain, kMulti, kExec };
    Place place;
    std::uint32_t database = 0;
    Role role = Role::kPlain;
    std::string request = {};
    std::string error = {};    // of the latest attempt
    bool is_declined = false;  // the latest result is null or zero
  };
  struct Write {
    std::vector<Command> commands = {};
    std::size_t bytes = 0;
    // The position in the source's stream, and its selected database, after this write.
    std::uint64_t offset = 0;
    std::uint32_t database = 0;
    bool is_bare = false;       // it can't be a part of a step's transaction
    bool changes_data = false;  // so it must not be executed twice
    bool is_dropped = false;    // it is not sent any more

    void add(Command command, Args args);
  };
  using Writes = std::ranges::subrange<std::deque<Write>::iterator>;

  struct Step {
    std::size_t writes = 0;
    bool is_bare = false;    // its writes are sent as they are, without a transaction and a guard
    bool is_closed = false;  // all of it is sent, so it may be executed
    std::vector<Command*> sent = {};  // null for the requests that the pipeline adds
    std::size_t answered = 0;
    std::string passing_error = {};  // the first one of any request
    std::string own_error = {};      // the first one of an added request, other than EXEC
    std::string exec_error = {};
  };
  struct Verdict {
    std::size_t done = 0;  // writes; all later ones are sent again
    bool halves = false;   // in smaller steps, because they may reach a limit only together
    bool waits = false;    // at another node, or later
  };

  class Guard {
   public:
    virtual ~Guard() = default;
    // Prepares a new connection, and leaves it in database 0.
    virtual void greet(Cluster::Node& /*node*/) {}
    // The connection is lost. Throws Failure if the import can't go on with another one.
    virtual void check_repeatable(bool /*is_oldest_step_bare*/) {}
    virtual bool joins(const Write& /*write*/) { return true; }
    // Returns the command by which the cluster checks the order of the steps, if there is one.
    // `first` is the number of the step's first write, from one.
    virtual Words first_command(std::uint64_t /*first*/, Writes /*writes*/) { return {}; }
    virtual Words exec_command() { return {"EXEC"}; }
    // The oldest step has all its replies. It may throw Failure.
    virtual Verdict settle(const Step& step, Writes writes) = 0;
  };

  Pipeline(Environment& environment, Cluster& cluster, Guard& guard, Duration patience)
      : environment_(environment),
        cluster_(environment, cluster.group(), cluster.access()),
        guard_(guard),
        patience_(patience) {}

  // These three throw LinkLost if no step succeeds within the patience. They can go on after
  // Interrupted. The first two wait while too much is unconfirmed, flush() until nothing is.
  void add(Write write);
  void send_all() { send(false); }
  void flush() { send(true); }

  // The pipeline's own connection, which others may use right after flush().
  Cluster& cluster() { return cluster_; }
  std::uint64_t confirmed() const { return confirmed_; }  // writes
  std::uint64_t confirmed_offset() const { return confirmed_offset_; }
  std::size_t unconfirmed() const { return writes_.size(); }
  // Whether an earlier attempt of the oldest step has got no answer, and so may have been executed.
  bool is_in_doubt() const { return is_in_doubt_; }
  // Returns the writes of the oldest step if they may have been executed.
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
  std::deque<Write> writes_;  // that are not confirmed
  std::deque<Step> steps_;    // with the first ones of these writes
  struct {
    std::size_t writes = 0;
    std::size_t bytes = 0;
  } uncut_;  // in no step yet
  std::size_t step_writes_max_ = kStepWritesMax;
  std::size_t stale_replies_ = 0;  // to steps that were taken back
  bool is_in_doubt_ = false;
  bool is_ordered_ = false;  // the cluster checks the order of the steps
};

}  // namespace holdfast::tools::importing
