#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/cluster.hpp"
#include "tools/common/environment.hpp"

namespace holdfast::sim {

// The server to which an address leads.
struct Route {
  Streams* streams = nullptr;
  NodeId node;
  bool is_shard_port = false;
  // These callbacks observe the bytes that the tool sends and receives. They run on the tool's
  // thread.
  std::function<void(std::string_view)> sent = [](std::string_view) {};
  std::function<void(std::string_view)> received = [](std::string_view) {};
};

// One run of a tool, on a simulated machine with its own disk. This is the simulator's counterpart
// of tools::run_in_process(), which uses real sockets, threads and files. Virtual time passes for
// the tool only while it waits.
class ToolProcess {
 public:
  // The function must own its captures, because the tool may outlive the scope that started it.
  using Main = std::function<int(tools::Environment&)>;
  using Router = std::function<std::optional<Route>(const Address&)>;
  enum class Blow : std::uint8_t {
    kInterrupt,  // Ctrl-C
    kKill,
    kPowerLoss,
    kPowerLossAtDisk,  // during one of the next few disk operations, if the tool gets that far
  };
  static constexpr std::uint64_t kClient = 1;  // the tool's client number in Streams::cut()

  // The callback `waited` runs each time one of the tool's tasks starts to wait.
  ToolProcess(Cluster& cluster, Rng rng, std::unique_ptr<VirtualDisk> disk, Router router,
              std::function<void(ToolProcess&)> waited, Main main);
  ~ToolProcess();
  ToolProcess(const ToolProcess&) = delete;
  ToolProcess& operator=(const ToolProcess&) = delete;

  // Interrupts or kills the tool. REQUIRES: the caller is not one of the tool's own tasks.
  void strike(Blow blow);
  void suspend_until(Instant when) { suspended_until_ = when; }  // as by SIGSTOP
  void close_output() { is_output_closed_ = true; }              // like a broken pipe
  bool has_ended() const;
  bool has_succeeded() const { return exit_code_ == 0; }
  // Returns nullopt while the tool runs, and if it was killed.
  std::optional<int> exit_code() const { return exit_code_; }
  bool was_struck() const { return was_struck_; }
  std::string take_output() { return std::exchange(output_, {}); }
  const std::string& errors() const { return errors_; }
  // Returns the disk as the machine finds it after a power loss. REQUIRES: has_ended().
  std::unique_ptr<VirtualDisk> disk_after_power_loss();
  // Returns a copy of the files that other programs on the machine see now.
  std::unique_ptr<VirtualDisk> copy_of_disk() const { return disk_->clone(); }

 private:
  class Thread;
  class Spawned;
  class Connection;

  Thread& add_thread(std::function<void(tools::Environment&)> work, Thread* parent);
  void run_main(const Main& main, tools::Environment& environment);
  Instant now() const { return cluster_.now() + time_of_unwinding_; }
  bool is_dead() const { return is_killed_ || disk_->operations() >= power_off_at_; }
  // Suspends the running task until it is woken, or at the latest until `until`.
  void wait(Instant until);
  void resume_at(Thread& thread, Instant when);
  void resume(Thread& thread);
  void kill(bool loses_power);

  Cluster& cluster_;
  Timers timers_{cluster_.events()};
  Rng rng_;
  std::unique_ptr<VirtualDisk> disk_;
  Router router_;
  std::function<void(ToolProcess&)> waited_;
  std::vector<std::unique_ptr<Thread>> threads_;  // the first one runs `main`
  Thread* running_ = nullptr;
  std::optional<int> exit_code_;
  std::string output_;
  std::string errors_;
  bool is_output_closed_ = false;
  bool was_struck_ = false;
  bool is_killed_ = false;
  std::uint64_t power_off_at_ = UINT64_MAX;  // the power fails at this count of disk operations
  Duration time_of_unwinding_{};
  Instant suspended_until_;
};

}  // namespace holdfast::sim
