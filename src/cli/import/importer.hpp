#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "cli/import/destination.hpp"
#include "cli/import/refused_commands.hpp"
#include "client/connection.hpp"

namespace holdfast::cli::importing {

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
//
// One thread sends, another receives. With a single thread, both sides could block: the server
// stops reading while its replies are not taken.
class Importer : public Destination {
 public:
  struct Outcome {
    std::uint64_t answered = 0;    // commands that got a reply, including error replies
    std::uint64_t errors = 0;      // error replies, and commands that could not be sent
    std::uint64_t unanswered = 0;  // commands that may or may not have been executed
    // Why the import ended before the end of the input, if it did.
    std::optional<std::string> stopped;
  };

  explicit Importer(client::Connection connection) : connection_(std::move(connection)) {}

  // Calls `produce`, which may use the functions below, and waits for all replies. A Failure
  // that it throws becomes part of the outcome. Prints the first errors, with their places.
  Outcome run(const std::function<void()>& produce);
  // These throw Failure if the connection is broken.
  void add(const Place& place, Args args) override;
  void send_batch();
  // Forgets a transaction whose EXEC will not come.
  void discard_transaction();

 private:
  void select(const Place& place, Args args);
  void add_to_transaction(const Place& place, Args args);
  void add_to_batch(StreamCommand command);
  void wait_for_all();
  // Waits until the condition holds and no refused command is left: it sends those again.
  template <class Condition>
  void wait_until(Condition is_ready);
  std::deque<StreamCommand> take_refused();
  void send(std::deque<StreamCommand> commands);
  void receive_all();
  // Blocks until replies are due, and returns how many the next command gets. Returns zero if none
  // will come any more.
  std::size_t await_replies();
  void check(const std::vector<resp::Value>& replies);
  void report_errors(const StreamCommand& command, const std::vector<resp::Value>& replies);
  bool is_to_be_sent_again(const std::string& error);
  void report_refused(const std::deque<RefusedCommands::Refused>& refused);
  void report(const Place& place, const std::string& error);
  void stop(const std::string& reason);

  client::Connection connection_;

  // Used by the sending thread only.
  struct Selection {
    std::uint32_t added = 0;             // by the commands that were added
    std::uint32_t sent = 0;              // by those that were sent
    std::set<std::uint32_t> known = {};  // the server has confirmed that it has these
  } database_;
  std::optional<StreamCommand> transaction_;  // that has no EXEC yet
  std::deque<StreamCommand> batch_;
  std::size_t batch_bytes_ = 0;

  std::mutex mutex_;  // protects the members below, and is held by the receiver in check()
  std::condition_variable changed_;
  std::deque<StreamCommand> sent_;  // and not answered yet
  std::size_t sent_bytes_ = 0;
  RefusedCommands refused_;
  std::optional<client::Clock::time_point> refused_since_;  // reset by any other reply
  std::optional<std::string> select_error_;
  bool is_all_sent_ = false;
  Outcome outcome_;
};

// Prints the outcome, and returns the exit code.
int report_outcome(const Importer::Outcome& outcome, client::Clock::time_point begin);

}  // namespace holdfast::cli::importing
