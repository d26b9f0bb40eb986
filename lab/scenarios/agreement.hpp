#pragma once

#include "scenarios/raft_suite.hpp"

namespace holdfast::sim {

// One call of RaftSuite::one(), which proceeds in events of the simulation.
// REQUIRES: it exists until is_done(), or until no events run any more.
class Agreement {
 public:
  // `client` distinguishes concurrent agreements for an observer.
  Agreement(RaftSuite& raft, std::uint64_t client, Command command, std::size_t servers,
            Retry retry);
  Agreement(const Agreement&) = delete;
  Agreement& operator=(const Agreement&) = delete;

  void begin() { offer(); }
  bool is_done() const { return done_; }
  std::uint64_t index() const { return index_; }

 private:
  void offer();
  bool is_accepted();
  void poll();
  bool is_reached() const;
  [[noreturn]] void fail() const;
  void report(const std::string& outcome) const;
  void after(Duration pause, void (Agreement::*then)());

  RaftSuite& raft_;
  std::uint64_t client_;
  Command command_;
  std::size_t servers_;
  Retry retry_;
  Instant begun_;
  Instant accepted_;
  std::size_t next_ = 1;  // index of the server that is asked next
  NodeId accepted_by_;
  std::uint64_t index_ = 0;
  bool done_ = false;
};

}  // namespace holdfast::sim
