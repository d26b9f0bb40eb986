#pragma once

#include <string>
#include <vector>

#include "scenarios/raft_suite.hpp"

namespace holdfast::sim {

// A client of the course's churn tests. It starts a command on every running server and checks a
// few times whether the command was committed. Then it starts the next one, until it is stopped.
class ChurnClient {
 public:
  ChurnClient(RaftSuite& raft, int number) : raft_(raft), number_(number) {}
  ChurnClient(const ChurnClient&) = delete;
  ChurnClient& operator=(const ChurnClient&) = delete;

  void begin();
  // The client finishes its current command first.
  void stop() { stopped_ = true; }
  bool is_done() const { return done_; }
  // The commands that the client has seen committed.
  const std::vector<std::string>& committed() const { return committed_; }

 private:
  void next_after(Duration pause);
  bool start_everywhere();
  void check_committed(std::size_t times);

  RaftSuite& raft_;
  int number_;
  std::string command_;
  std::uint64_t index_ = 0;
  std::vector<std::string> committed_;
  bool stopped_ = false;
  bool done_ = false;
};

}  // namespace holdfast::sim
