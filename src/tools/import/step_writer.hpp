#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "tools/import/destination.hpp"
#include "tools/import/servers.hpp"

namespace holdfast::tools::importing {

// The cluster no longer takes the steps of this process.
struct ImportEnded : Failure {
  using Failure::Failure;
};

// Sends the writes of a source to a cluster that follows it, each exactly once and in order; see
// kv/machine/import_commands.cpp. A write is a command or a transaction. This class keeps each one
// until the cluster has confirmed it, and waits for the cluster as long as that takes.
//
// If a step fails, it is sent again in smaller steps, because writes may reach a limit only
// together. A single write that fails is thrown as Failure, and the cluster stays just before it.
class StepWriter : public Destination {
 public:
  // `begun` is the reply to IMPORT BEGIN. With `skips_errors`, a command that fails because of the
  // data is only reported.
  StepWriter(Environment& environment, Cluster& cluster, const Fields& begun, const Target& target,
             bool skips_errors);

  // The later writes belong to the replication stream with this id. If it is empty, they copy a
  // snapshot, and each command is a write of its own.
  void use_stream(const std::string& id);
  void add(const Place& place, Args args) override;
  // The commands that were added since the last call are one write, which ends at this offset.
  void end_write(std::uint64_t offset);
  // Returns when the cluster has stored all writes.
  void flush() { send_steps(true); }

  const std::string& stream() const { return stream_; }
  std::uint64_t stored_offset() const { return stored_.offset; }

 private:
  struct Write {
    std::string requests = {};
    std::size_t commands = 0;
    // These hold after the write.
    std::uint64_t offset = 0;
    std::uint32_t database = 0;
    bool is_lenient = false;
  };
  struct Step {
    std::size_t writes = 0;
    std::size_t commands = 0;
  };

  void send_steps(bool are_all_due);
  void send_step();
  void receive_step();
  // `failed` is the number of the command within the step, from one, or zero if it is not known.
  void handle_error(const Step& step, const std::string& error, std::size_t failed);
  void confirm(std::uint64_t writes);
  // Forgets which steps are under way, so that all writes are sent again on a new connection.
  void start_over();

  Environment& environment_;
  Cluster& cluster_;
  std::optional<Link> link_;
  std::string owner_;
  std::uint32_t databases_;
  bool skips_errors_;
  std::string stream_;
  Write open_;
  struct {
    std::uint64_t writes = 0;
    std::uint64_t offset = 0;
    std::uint32_t database = 0;
  } stored_;                  // as the cluster has confirmed it
  std::deque<Write> writes_;  // that it has not confirmed
  std::deque<Step> steps_;    // under way, with the first ones of these writes
  struct {
    std::size_t writes = 0;
    std::size_t bytes = 0;
  } unsent_;
  std::size_t step_writes_max_;
};

}  // namespace holdfast::tools::importing
