#pragma once

#include <map>
#include <string>
#include <vector>

#include "lincheck/history.hpp"
#include "resp/errors.hpp"
#include "resp/value.hpp"
#include "sim/cluster.hpp"

namespace holdfast::sim {

// Records the operations of all clients in a run, for the linearizability checker and for
// observers.
class Recorder {
 public:
  using OperationId = std::size_t;

  explicit Recorder(Cluster& cluster) : cluster_(cluster) {}

  // An operation has begun. For a put, `expires_ns` is the time to live of the value. Clocks in a
  // run may jump, so the value may expire at once, unless its time to live is at least kLongLife.
  OperationId began(lincheck::Operation operation);
  void asked(OperationId id, NodeId node) { records_[id].node = node; }
  // The reply has arrived. Throws Monitor::Violation if it does not fit the operation.
  void answered(OperationId id, const resp::Value& reply);
  // The outcome of the operation will never be known.
  void lost(OperationId id);
  // The operation was certainly not executed. If it was executed after all, the checker will notice
  // its effect.
  void refused(OperationId id, const std::string& why);

  // Reports all operations that are still under way to the observer. Called at the end of a run.
  void report_open() const;

  Instant called_at(OperationId id) const { return records_[id].called; }
  // Returns all operations except those that were refused.
  lincheck::History history() const;
  // The texts that were appended to a key, by outcome.
  struct Appends {
    std::vector<std::string> acknowledged, unknown, refused;
  };
  // Returns the appended texts of each key.
  std::map<std::string, Appends> appends() const;

  std::size_t size() const { return records_.size(); }
  std::size_t acknowledged() const { return acknowledged_; }
  std::size_t unknown() const { return unknown_; }
  std::size_t refused() const { return refused_; }

 private:
  enum class State : std::uint8_t { kOpen, kAnswered, kLost, kRefused };
  struct Record {
    lincheck::Operation operation;
    State state = State::kOpen;
    NodeId node;
    Instant called;
  };
  void report(const Record& record, const std::string& outcome) const;

  Cluster& cluster_;
  std::vector<Record> records_;
  std::size_t acknowledged_ = 0;
  std::size_t unknown_ = 0;
  std::size_t refused_ = 0;
};

// A time to live that is longer than any run, even by its fastest clock.
inline constexpr Duration kLongLife = std::chrono::hours(1);

// Returns the command that a client sends for the operation. REQUIRES: the operation has not been
// passed to Recorder::began().
std::vector<std::string> command_of(const lincheck::Operation& operation);
std::vector<std::string> texts_of(const resp::Value& array);
// Returns the text of an error reply, or null if the reply is not an error.
const std::string* error_text(const resp::Value& reply);
bool is_error(std::string_view error, resp::ErrorCode code);
// Does the error mean that the command was certainly not executed, for a reason that may go away?
bool is_temporary_error(const std::string& error);
// Does the error mean that the command was not executed, because some node still runs an older
// version of Holdfast?
bool is_version_error(const std::string& error);
// Does the error mean that the command may have been executed?
bool is_unknown_error(const std::string& error);

}  // namespace holdfast::sim
