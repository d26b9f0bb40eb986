#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "tools/import/destination.hpp"
#include "tools/import/refused_commands.hpp"

namespace holdfast::tools::importing {

// Sends commands to a server through one connection, many at a time, and counts the errors. Memory
// is bounded: add() waits until the server has answered enough of the earlier commands.
//
// A command or transaction that the cluster refused without executing it, because it had no leader
// or was overloaded, is sent again when all others have been answered. It is reported as an error
// instead if the cluster has refused everything for a minute, or if a later command that writes the
// same key was executed.
//
// The commands may select databases. If the server does not have one of them, add() throws, so that
// no key is written to another database.
class Importer : public Destination {
 public:
  struct Outcome {
    std::uint64_t answered = 0;    // commands that got a reply, including error replies
    std::uint64_t errors = 0;      // error replies, and commands that could not be sent
    std::uint64_t unanswered = 0;  // commands that may or may not have been executed
    // Why the import ended before the end of the input, if it did.
    std::optional<std::string> stopped;
  };

  Importer(Environment& environment, Link link)
      : environment_(environment), link_(std::move(link)) {}

  // Calls `produce`, which may use the functions below, and waits for all replies. A Failure
  // that it throws becomes part of the outcome. Prints the first errors, with their places.
  Outcome run(const std::function<void()>& produce);
  // These throw Failure if the connection is broken.
  void add(const Place& place, Args args) override;
  void wait_for_all();
  // Forgets a transaction whose EXEC will not come.
  void discard_transaction();

 private:
  void select(const Place& place, Args args);
  void add_to_transaction(const Place& place, Args args);
  void add_to_batch(StreamCommand command);
  void send_batch();
  // Waits until the condition holds and no refused command is left: it sends those again.
  template <class Condition>
  void wait_until(Condition is_ready);
  std::deque<StreamCommand> take_refused();
  void send(std::deque<StreamCommand> commands);
  void receive_one();
  void check(const std::vector<resp::Value>& replies);
  void report_errors(const StreamCommand& command, const std::vector<resp::Value>& replies);
  bool is_to_be_sent_again(const std::string& error);
  void report_refused(const std::deque<RefusedCommands::Refused>& refused);
  void report(const Place& place, const std::string& error);

  Environment& environment_;
  Link link_;
  struct Selection {
    std::uint32_t added = 0;             // by the commands that were added
    std::uint32_t sent = 0;              // by those that were sent
    std::set<std::uint32_t> known = {};  // the server has confirmed that it has these
  } database_;
  std::optional<StreamCommand> transaction_;  // that has no EXEC yet
  std::deque<StreamCommand> batch_;
  std::size_t batch_bytes_ = 0;

  std::deque<StreamCommand> sent_;  // and not answered yet
  std::size_t sent_bytes_ = 0;
  RefusedCommands refused_;
  std::optional<Instant> refused_since_;  // reset by any other reply
  std::optional<std::string> select_error_;
  std::vector<resp::Value> replies_;  // to the first one of sent_
  Outcome outcome_;
};

// Prints the outcome, and returns the exit code.
int report_outcome(Environment& environment, const Importer::Outcome& outcome, Instant begin);

}  // namespace holdfast::tools::importing
