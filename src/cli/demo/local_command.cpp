#include <fmt/format.h>
#include <signal.h>
#include <sys/wait.h>

#include <CLI/App.hpp>
#include <algorithm>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <iostream>
#include <map>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <system_error>

#include "cli/commands.hpp"
#include "cli/demo/child_servers.hpp"
#include "cli/endpoints.hpp"
#include "cli/settings/arguments.hpp"
#include "cli/settings/settings.hpp"
#include "client/access.hpp"
#include "storage/disk/posix_disk.hpp"
#include "tools/admin/shards.hpp"

namespace holdfast::cli {

namespace {

constexpr std::chrono::seconds kRestartPause(5);
constexpr std::chrono::seconds kSlowStart(5);
// Servers that have not stopped after this long are killed. A normal stop takes at most 6 seconds.
constexpr std::chrono::seconds kStopTimeMax(15);

void tell(const std::string& text) {
  std::cout << text << "\n" << std::flush;
}

// Runs the servers of `holdfast local` until a stop signal arrives, and tells the user what happens
// to them. The Supervisor takes over signal handling. REQUIRES: the process has no other threads.
class Supervisor {
 public:
  Supervisor(ChildServers& servers, const std::string& password)
      : servers_(servers), access_{.password = password} {
    ::sigemptyset(&stop_signals_);
    ::sigaddset(&stop_signals_, SIGINT);
    ::sigaddset(&stop_signals_, SIGTERM);
    // SIGHUP stops the cluster unless it is ignored, as under nohup.
    struct sigaction hangup {};
    ::sigaction(SIGHUP, nullptr, &hangup);
    if (hangup.sa_handler != SIG_IGN) ::sigaddset(&stop_signals_, SIGHUP);
    ::sigprocmask(SIG_BLOCK, &stop_signals_, nullptr);
    ::signal(SIGPIPE, SIG_IGN);
    ::signal(SIGCHLD, SIG_DFL);  // if it were ignored, the servers' exit codes would be lost
  }

  // Returns the exit code: 1 if a server has failed.
  int run() {
    const bool has_data = std::filesystem::exists(servers_.data_folder(1));
    for (int id = 1; id <= servers_.count(); ++id) start(id);
    auto report_at = Clock::now() + kSlowStart;
    while (!is_interrupted()) {
      notice_ends();
      // If a node fails to start, carry on as long as a majority runs. That majority can serve, and
      // may be needed to repair the node.
      if (2 * std::ssize(running_) <= servers_.count()) {
        std::cerr << "holdfast: the cluster could not start\n";
        has_failed_ = true;
        break;
      }
      if (std::ranges::all_of(running_, [this](int id) { return serves(id); })) {
        has_failed_ |= !join_shards();
        if (has_failed_ && servers_.shards() > 1) break;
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

 private:
  using Clock = std::chrono::steady_clock;

  // Waits a moment. Returns whether a signal to stop has arrived.
  bool is_interrupted() const {
    const timespec moment{.tv_sec = 0, .tv_nsec = 50'000'000};
    return ::sigtimedwait(&stop_signals_, nullptr, &moment) > 0;
  }

  bool serves(int id) const {
    const auto status = servers_.status(id, access_);
    if (status) return status->number("leader") != 0;
    // ACL users or TLS may keep us from reading the status. A refusal still shows that the node is
    // up.
    const resp::ErrorRow& error = status.error().error();
    return error.refuses_login() || error.code == resp::ErrorCode::kNoPermission ||
           std::string_view(status.error().what()).contains("TLS");
  }

  // Joins the shards into one store. If they were joined in an earlier run, this only tells each
  // shard the current ports of the others.
  bool join_shards() const {
    if (servers_.shards() == 1) return true;
    const auto addresses_of = [this](int shard) {
      std::vector<Address> addresses;
      for (const int id : running_) {
        if (servers_.shard_of(id) == shard) addresses.push_back(servers_.client_address(id));
      }
      return addresses;
    };
    const auto join = [&](tools::Environment& environment) {
      client::Cluster store(environment, {addresses_of(1), access_});
      store.accept_shards();
      for (int shard = 2; shard <= servers_.shards(); ++shard)
        tools::add_shard(environment, store, {addresses_of(shard), false, true}, {});
      const auto has_slots = [](const auto& shard) { return !shard.slots.empty(); };
      if (std::ranges::all_of(client::Store(environment, store).map().shards, has_slots)) return 0;
      return tools::rebalance_shards(environment, store, {});
    };
    return tools::run_in_process(join) == 0;
  }

  void start(int id) {
    servers_.start(id);
    running_.insert(id);
  }

  // Reports the servers that have ended since the last call.
  void notice_ends() {
    for (int id = 1; id <= servers_.count(); ++id) {
      if (servers_.is_running(id) || running_.erase(id) == 0) continue;
      const int status = servers_.end_status(id);
      if (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL) {
        tell(fmt::format("Node {} was killed. It starts again in {} s.", servers_.name_of(id),
                         kRestartPause.count()));
        restart_at_[id] = Clock::now() + kRestartPause;
      } else if (status == 0) {
        tell(fmt::format("Node {} has stopped, until the next start of `holdfast local`.",
                         servers_.name_of(id)));
      } else {
        report_failure(id);
      }
      const int in_shard = servers_.count() / servers_.shards();
      const auto is_beside = [&](int other) {
        return servers_.shard_of(other) == servers_.shard_of(id);
      };
      if (2 * std::ranges::count_if(running_, is_beside) == in_shard - 1) {
        tell("Without a majority of its nodes, the cluster serves no requests.");
      }
    }
  }

  void report_failure(int id) {
    const int status = servers_.end_status(id);
    has_failed_ = true;
    std::cerr << fmt::format("holdfast: node {} has failed ({}). The end of {}:\n{}",
                             servers_.name_of(id),
                             WIFSIGNALED(status) ? ::strsignal(WTERMSIG(status))
                                                 : fmt::format("exit code {}", WEXITSTATUS(status)),
                             servers_.log_file(id).string(), servers_.log_tail(id));
  }

  void print_welcome(bool has_data) const {
    std::string nodes;
    std::string endpoints;
    std::string sentinels;
    for (const int id : running_) {
      const std::string address = servers_.client_address(id).to_string();
      nodes += fmt::format("  node {}   {}   process {}   log {}\n", servers_.name_of(id), address,
                           servers_.process_id(id), servers_.log_file(id).filename().string());
      if (servers_.shard_of(id) != 1) continue;
      endpoints += (endpoints.empty() ? "" : ",") + address;
      sentinels += (sentinels.empty() ? "" : ",") + servers_.sentinel_address(id).to_string();
    }
    const Address first = servers_.client_address(*running_.begin());
    if (servers_.shards() > 1) {
      return tell(fmt::format(
          "Holdfast is ready, with {} shards in {}\n\n{}\n"
          "Connect to any node:\n\n"
          "  redis-cli -p {}{}\n"
          "  export HOLDFAST_ENDPOINTS={}\n"
          "  {} shard status\n\n"
          "Ctrl-C stops the nodes. Their data stays.",
          servers_.shards(), servers_.folder().string(), nodes, first.port,
          access_.password.empty() ? "" : " --askpass", endpoints, program_invocation_name));
    }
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

  void watch() {
    while (!is_interrupted()) {
      notice_ends();
      const auto due = std::ranges::find_if(
          restart_at_, [](const auto& restart) { return restart.second <= Clock::now(); });
      if (due != restart_at_.end()) {
        start(due->first);
        tell(fmt::format("Node {} runs again, as process {}.", servers_.name_of(due->first),
                         servers_.process_id(due->first)));
        restart_at_.erase(due);
      }
      if (running_.empty() && restart_at_.empty()) return;
    }
  }

  void stop_all() {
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
      // Death by SIGTERM is no failure: a server that has just started has no handler for it yet.
      const bool was_ended =
          WIFSIGNALED(status) && (WTERMSIG(status) == SIGTERM || WTERMSIG(status) == SIGKILL);
      if (status != 0 && !was_ended && !has_failed_) report_failure(id);
    }
    tell("All nodes have stopped. Their folder is " + servers_.folder().string());
  }

  ChildServers& servers_;
  client::Access access_;
  sigset_t stop_signals_{};
  std::set<int> running_;
  std::map<int, Clock::time_point> restart_at_;
  bool has_failed_ = false;
};

constexpr int kLocalNodes = 3;

struct LocalSettings {
  Settings settings;
  std::string folder = "holdfast-data";
  std::uint16_t port = 7001;
  int shards = 0;  // zero: keep the folder's number of shards, or 1 for a new folder
  std::string password = {};
  std::vector<std::string> server_args = {};
};

std::unique_ptr<storage::Lock> lock_local_folder(const std::filesystem::path& folder) {
  std::error_code error;
  if (std::filesystem::exists(folder / "identity", error)) {
    throw std::runtime_error(folder.string() +
                             " is the data folder of one node; start that with `holdfast server`, "
                             "or name another folder with --data");
  }
  std::filesystem::create_directories(folder, error);
  if (error) throw std::system_error(error, "can't make the folder " + folder.string());
  auto lock = storage::PosixDisk().lock(folder / "local.lock");
  if (lock) return std::move(*lock);
  if (lock.error().kind != storage::IoError::Kind::kLocked) {
    throw std::runtime_error(lock.error().message());
  }
  throw std::runtime_error("another `holdfast local` uses " + folder.string() + " (" +
                           lock.error().detail +
                           "); stop it, or start a second cluster with --data and --port");
}

std::unique_ptr<ChildServers> reserve_servers(const LocalSettings& local,
                                              const std::filesystem::path& folder) {
  std::vector<std::string> variables;
  if (!local.password.empty()) variables.push_back("HOLDFAST_PASSWORD=" + local.password);
  try {
    return std::make_unique<ChildServers>(
        kLocalNodes, ChildServers::Home{folder, local.port, true, local.shards}, local.server_args,
        std::move(variables));
  } catch (const std::system_error& error) {
    throw std::runtime_error(std::string(error.what()) + "; choose other ports with --port");
  }
}

int run_local(LocalSettings& local) {
  read_and_warn(local.settings);
  if (local.folder.empty()) throw CLI::ValidationError("--data", "it is empty");
  if (local.password.contains('\0')) {
    throw CLI::ValidationError("--password-file", "a password can't have a zero byte here");
  }
  const auto folder = std::filesystem::absolute(local.folder).lexically_normal();
  // If the folder exists, lock it before reserving the ports. A second `holdfast local` then
  // reports the locked folder rather than a busy port. If the folder does not exist, create it only
  // after the ports turn out to be free.
  std::error_code unknown;
  auto lock = std::filesystem::exists(folder, unknown) ? lock_local_folder(folder) : nullptr;
  int stored = 0;
  while (std::filesystem::exists(folder / fmt::format("node{}", stored * kLocalNodes + 1), unknown))
    ++stored;
  if (local.shards == 0) local.shards = std::max(stored, 1);
  if (stored != 0 && local.shards != stored) {
    throw std::runtime_error(fmt::format(
        "the store in {} has --shards {}; for another number, name a new folder with --data",
        folder.string(), stored));
  }
  const auto servers = reserve_servers(local, folder);
  if (!lock) lock = lock_local_folder(folder);
  return Supervisor(*servers, local.password).run();
}

}  // namespace

void add_local_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("local",
                                         "Run a cluster of three nodes on this machine until\n"
                                         "Ctrl-C. Its data stays for the next start");
  const auto local = std::make_shared<LocalSettings>(LocalSettings{Settings(*command)});
  as_path(command->add_option("--data", local->folder, "Folder for the nodes' data and logs"))
      ->type_name("DIR")
      ->capture_default_str();
  as_number(command->add_option("--port", local->port,
                                "Port of node 1 for clients. The other nodes take the\n"
                                "next two. The ports between the nodes are 100\n"
                                "higher, those of the sentinels 200, those for\n"
                                "reading from replicas 300, and those for HTTP 400.\n"
                                "0: any free ports"),
            0, 65'536 - kLocalNodes - ChildServers::kHttpPortDistance)
      ->type_name("PORT")
      ->capture_default_str();
  as_shard(command->add_option("--shards", local->shards,
                               "Number of shards, with three nodes each. Their shard\n"
                               "ports are 500 above those for clients. By default,\n"
                               "as many as the folder has, or one"));
  local->settings.add_secret("password", SecretKind::kPassword, "Password that clients must send",
                             "File that contains the password", local->password);
  command
      ->add_option("SETTINGS", local->server_args,
                   "After --, options of `holdfast server` for all\nnodes: -- --maxmemory 1gb")
      ->type_name("");
  command->callback([local, &exit_code] { exit_code = run_local(*local); });
}

}  // namespace holdfast::cli
