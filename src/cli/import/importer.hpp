#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "cli/import/refused_commands.hpp"
#include "client/connection.hpp"
#include "resp/request_parser.hpp"

namespace holdfast::cli {

// Sends a stream of commands to a server through one connection, many at a time, and counts the
// errors. Memory is bounded: the stream is read no faster than the server answers.
//
// A command that the cluster refused without executing it, because it had no leader or was
// overloaded, is sent again when all others have been answered. It is reported as an error instead
// if the cluster has refused everything for a minute, or if a later command that writes the same
// key was executed.
//
// The stream may select databases. If the server does not have one of them, the import stops, so
// that no key is written to another database.
//
// One thread reads the stream and sends, another receives. With a single thread, both sides could
// block: the server stops reading while its replies are not taken.
class Importer {
 public:
  struct Outcome {
    std::uint64_t answered = 0;    // commands that got a reply, including error replies
    std::uint64_t errors = 0;      // error replies, and commands that could not be sent
    std::uint64_t unanswered = 0;  // commands that may or may not have been executed
    // Why the import ended before the end of the input, if it did.
    std::optional<std::string> stopped;
  };

  explicit Importer(client::Connection connection) : connection_(std::move(connection)) {}

  // Sends everything that the file descriptor `input` yields. Prints the first errors to stderr,
  // with the number of the command and its offset in the input.
  Outcome run(int input);

 private:
  void read_all(int input);
  // Both return false if the import has stopped.
  bool feed(std::string_view bytes);
  bool take_commands();
  void end_of_input();
  // Returns false if the import has stopped.
  bool add_command(std::uint64_t number, std::uint64_t offset);
  bool send_batch();
  // Waits until the condition holds and no refused command is left: it sends those again. Returns
  // false if the import has stopped.
  template <class Condition>
  bool wait_until(Condition is_ready);
  std::deque<StreamCommand> take_refused();
  bool send(std::deque<StreamCommand> commands);
  void receive_all();
  bool awaits_reply();
  void check(const resp::Value& reply);
  bool is_to_be_sent_again(const resp::Value::Error& error);
  void report_refused(const std::deque<RefusedCommands::Refused>& refused);
  void report(std::uint64_t number, std::uint64_t offset, const std::string& error);
  void stop(const std::string& reason);
  bool is_stopped();

  client::Connection connection_;

  // Used by the sending thread only.
  resp::RequestParser parser_;
  std::uint64_t fed_ = 0;  // bytes given to parser_
  std::uint64_t next_number_ = 1;
  std::uint64_t next_offset_ = 0;
  std::uint32_t database_ = 0;       // selected by the commands that were read
  std::uint32_t sent_database_ = 0;  // selected by those that were sent
  // Selected so far. The first SELECT of each must be answered before anything else is sent.
  std::set<std::uint32_t> databases_;
  std::deque<StreamCommand> batch_;
  std::size_t batch_bytes_ = 0;

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<StreamCommand> sent_;  // and not answered yet
  std::size_t sent_bytes_ = 0;
  RefusedCommands refused_;
  std::optional<client::Clock::time_point> refused_since_;  // reset by any other reply
  bool is_all_sent_ = false;
  Outcome outcome_;
};

}  // namespace holdfast::cli
