#include "cli/demo/supervisor.hpp"

#include <fmt/format.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <iostream>

#include "client/node_status.hpp"

namespace holdfast::cli {

namespace {

constexpr std::chrono::seconds kRestartPause(5);
constexpr std::chrono::seconds kSlowStart(5);
// A server needs at most six seconds to stop.
constexpr std::chrono::seconds kStopTimeMax(15);

void tell(const std::string& text) {
  std::cout << text << "\n" << std::flush;
}

}  // namespace

Supervisor::Supervisor(ChildServers& servers, const std::string& password)
    : servers_(servers), access_{.password = password} {
  ::sigemptyset(&stop_signals_);
  ::sigaddset(&stop_signals_, SIGINT);
  ::sigaddset(&stop_signals_, SIGTERM);
  // Under nohup, the cluster outlives its terminal.
  struct sigaction hangup {};
  ::sigaction(SIGHUP, nullptr, &hangup);
  if (hangup.sa_handler != SIG_IGN) ::sigaddset(&stop_signals_, SIGHUP);
  ::sigprocmask(SIG_BLOCK, &stop_signals_, nullptr);
  ::signal(SIGPIPE, SIG_IGN);
  ::signal(SIGCHLD, SIG_DFL);  // if it were ignored, the servers' exit codes would be lost
}

int Supervisor::run() {
  const bool has_data = std::filesystem::exists(servers_.data_folder(1));
  for (int id = 1; id <= servers_.count(); ++id) start(id);
  auto report_at = Clock::now() + kSlowStart;
  while (!is_interrupted()) {
    notice_ends();
    // A majority can serve, and it may be needed to repair the node that has failed.
    if (2 * std::ssize(running_) <= servers_.count()) {
      std::cerr << "holdfast: the cluster could not start\n";
      has_failed_ = true;
      break;
    }
    if (std::ranges::all_of(running_, [this](int id) { return serves(id); })) {
      print_welcome(has_data);
      watch();
      break;
    }
    if (Clock::now() < report_at) continue;
    tell("Waiting for the nodes; their logs are in " + servers_.folder().string());
    report_at = Clock::time_point::max();
  }
  stop_all();
  return has_failed_ ? 1 : 0;
}

bool Supervisor::is_interrupted() const {
  const timespec moment{.tv_sec = 0, .tv_nsec = 50'000'000};
  return ::sigtimedwait(&stop_signals_, nullptr, &moment) > 0;
}

bool Supervisor::serves(int id) const {
  const auto status = client::ask_status(servers_.client_address(id), access_);
  if (status) return status->number("leader") != 0;
  // With other users or with TLS, this process may not ask. It is enough that the node answers.
  const resp::ErrorRow& error = resp::classify_error(status.error());
  return error.refuses_login() || error.code == resp::ErrorCode::kNoPermission ||
         status.error().contains("TLS");
}

void Supervisor::start(int id) {
  servers_.start(id);
  running_.insert(id);
}

void Supervisor::notice_ends() {
  for (int id = 1; id <= servers_.count(); ++id) {
    if (servers_.is_running(id) || running_.erase(id) == 0) continue;
    const int status = servers_.end_status(id);
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL) {
      tell(fmt::format("Node {} was killed. It starts again in {} s.", id, kRestartPause.count()));
      restart_at_[id] = Clock::now() + kRestartPause;
    } else if (status == 0) {
      tell(fmt::format("Node {} has stopped, until the next start of `holdfast local`.", id));
    } else {
      report_failure(id);
    }
    if (2 * std::ssize(running_) == servers_.count() - 1) {
      tell("Without a majority of its nodes, the cluster serves no requests.");
    }
  }
}

void Supervisor::report_failure(int id) {
  const int status = servers_.end_status(id);
  has_failed_ = true;
  std::cerr << fmt::format("holdfast: node {} has failed ({}). The end of {}:\n{}", id,
                           WIFSIGNALED(status) ? ::strsignal(WTERMSIG(status))
                                               : fmt::format("exit code {}", WEXITSTATUS(status)),
                           servers_.log_file(id).string(), servers_.log_tail(id));
}

void Supervisor::print_welcome(bool has_data) const {
  std::string nodes;
  std::string endpoints;
  std::string sentinels;
  for (const int id : running_) {
    const std::string address = servers_.client_address(id).to_string();
    nodes += fmt::format("  node {}   {}   process {}   log {}\n", id, address,
                         servers_.process_id(id), servers_.log_file(id).filename().string());
    endpoints += (endpoints.empty() ? "" : ",") + address;
    sentinels += (sentinels.empty() ? "" : ",") + servers_.sentinel_address(id).to_string();
  }
  const Address first = servers_.client_address(*running_.begin());
  tell(fmt::format(
      "Holdfast is ready, with {} {}\n\n{}\n"
      "Connect to any node{}:\n\n"
      "  redis-cli -p {}{}\n"
      "  redis://{}\n"
      "  export HOLDFAST_ENDPOINTS={}\n"
      "  {} status\n\n"
      "For failover, give a client of Redis Sentinel {}\n\n"
      "See how it is doing at http://{}/\n\n"
      "Ctrl-C stops the nodes. Their data stays.",
      has_data ? "the data that was in" : "a new, empty store in", servers_.folder().string(),
      nodes, access_.password.empty() ? "" : ", with the password", first.port,
      access_.password.empty() ? "" : " --askpass", first.to_string(), endpoints,
      program_invocation_name, sentinels, servers_.http_address(*running_.begin()).to_string()));
}

void Supervisor::watch() {
  while (!is_interrupted()) {
    notice_ends();
    const auto due = std::ranges::find_if(
        restart_at_, [](const auto& restart) { return restart.second <= Clock::now(); });
    if (due != restart_at_.end()) {
      start(due->first);
      tell(fmt::format("Node {} runs again, as process {}.", due->first,
                       servers_.process_id(due->first)));
      restart_at_.erase(due);
    }
    if (running_.empty() && restart_at_.empty()) return;
  }
}

void Supervisor::stop_all() {
  for (const int id : running_) servers_.signal(id, SIGTERM);
  const auto deadline = Clock::now() + kStopTimeMax;
  const auto is_running = [this](int id) { return servers_.is_running(id); };
  // After a second Ctrl-C the servers are killed, which loses no acknowledged write.
  while (std::ranges::any_of(running_, is_running) && Clock::now() < deadline &&
         !is_interrupted()) {
  }
  for (const int id : running_) {
    servers_.kill9(id);
    const int status = servers_.end_status(id);
    // A server that has only just started does not catch SIGTERM yet.
    const bool was_ended =
        WIFSIGNALED(status) && (WTERMSIG(status) == SIGTERM || WTERMSIG(status) == SIGKILL);
    if (status != 0 && !was_ended && !has_failed_) report_failure(id);
  }
  tell("All nodes have stopped. Their folder is " + servers_.folder().string());
}

}  // namespace holdfast::cli
