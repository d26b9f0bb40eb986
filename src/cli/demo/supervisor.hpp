#pragma once

#include <signal.h>

#include <chrono>
#include <map>
#include <set>
#include <string>

#include "cli/demo/child_servers.hpp"
#include "client/access.hpp"

namespace holdfast::cli {

// Runs the servers of `holdfast local` until it is told to stop, and tells the user what happens to
// them. It takes over the signals of the process, which must have no other threads.
class Supervisor {
 public:
  Supervisor(ChildServers& servers, const std::string& password);

  // Returns the exit code: 1 if a server has failed.
  int run();

 private:
  using Clock = std::chrono::steady_clock;

  // Waits a moment. Returns whether a signal to stop has arrived.
  bool is_interrupted() const;
  bool serves(int id) const;
  void start(int id);
  // Reports the servers that have ended since the last call.
  void notice_ends();
  void report_failure(int id);
  void print_welcome(bool has_data) const;
  void watch();
  void stop_all();

  ChildServers& servers_;
  client::Access access_;
  sigset_t stop_signals_{};
  std::set<int> running_;
  std::map<int, Clock::time_point> restart_at_;
  bool has_failed_ = false;
};

}  // namespace holdfast::cli
