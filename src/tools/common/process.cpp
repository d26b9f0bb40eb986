#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <climits>
#include <condition_variable>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "base/journal.hpp"
#include "base/prng.hpp"
#include "storage/disk/posix_disk.hpp"
#include "tools/common/environment.hpp"

namespace holdfast::tools {
namespace {

// How often a blocking wait checks for an interruption.
constexpr std::chrono::milliseconds kLookInterval(200);

// Set by SIGINT or SIGTERM. It is global, because a signal handler can reach nothing else.
std::atomic<bool> has_signal = false;

class ProcessEnvironment final : public Environment {
 public:
  ProcessEnvironment(storage::Disk& disk, std::atomic<bool>& is_interrupted,
                     Variables inherited = {})
      : disk_(disk), is_interrupted_(is_interrupted) {
    variables = std::move(inherited);
  }

  Instant now() override { return client::system_environment().now(); }
  std::expected<std::unique_ptr<client::Stream>, std::string> connect(const Address& address,
                                                                      const tls::Context* tls,
                                                                      Instant until) override {
    return client::system_environment().connect(address, tls, until);
  }

  void sleep(Duration time) override {
    std::unique_lock lock(mutex_);
    woken_.wait_for(lock, std::min<Duration>(time, kLookInterval), [this] { return is_woken_; });
    is_woken_ = false;
  }
  void wake() override {
    const std::lock_guard lock(mutex_);
    is_woken_ = true;
    woken_.notify_one();
  }
  void stop_if_interrupted() override {
    if (is_interrupted_) throw Interrupted();
  }
  void forget_interruption() override { is_interrupted_ = false; }
  std::unique_ptr<Task> spawn(std::function<void(Environment&)> work) override;

  std::uint64_t unix_ms() override {
    const auto time = std::chrono::system_clock::now().time_since_epoch();
    return static_cast<std::uint64_t>(time / std::chrono::milliseconds(1));
  }
  std::uint64_t random() override { return random_number(); }
  storage::Disk& disk() override { return disk_; }
  std::vector<std::string> temporary_folders() override {
    const char* chosen = std::getenv("TMPDIR");
    if (chosen != nullptr && *chosen != '\0') return {chosen};
    return {"/var/tmp", "/tmp"};  // /tmp comes last, because it is often in memory
  }

  void print(std::string_view text) override;
  void print_error(std::string_view text) override {
    static_cast<void>(std::fwrite(text.data(), 1, text.size(), stderr));
  }
  bool has_terminal() override { return ::isatty(STDERR_FILENO) == 1; }

 private:
  storage::Disk& disk_;
  std::atomic<bool>& is_interrupted_;
  std::mutex mutex_;
  std::condition_variable woken_;
  bool is_woken_ = false;
};

// Writes at most PIPE_BUF bytes after each poll(), so that write() never blocks, and Ctrl-C works
// even if the reader of the pipe has stalled.
void ProcessEnvironment::print(std::string_view text) {
  for (;;) {
    pollfd out{STDOUT_FILENO, POLLOUT, 0};
    ::poll(&out, 1, text.empty() ? 0 : static_cast<int>(kLookInterval.count()));
    if ((out.revents & (POLLERR | POLLHUP | POLLNVAL)) != 0) throw OutputClosed();
    if (text.empty()) return;
    if (out.revents == 0) {
      stop_if_interrupted();
      continue;
    }
    const ssize_t size =
        ::write(STDOUT_FILENO, text.data(), std::min<std::size_t>(text.size(), PIPE_BUF));
    if (size >= 0) {
      text.remove_prefix(static_cast<std::size_t>(size));
      if (text.empty()) return;
    } else if (errno == EPIPE) {
      throw OutputClosed();
    } else if (errno != EINTR && errno != EAGAIN) {
      throw Failure("can't write the output: " + std::generic_category().message(errno));
    }
  }
}

class ThreadTask final : public Task {
 public:
  ThreadTask(Environment& parent, std::function<void(Environment&)> work)
      : environment_(parent.disk(), is_interrupted_, parent.variables),
        thread_([this, &parent, work = std::move(work)] {
          try {
            work(environment_);
          } catch (...) {
            failure_ = std::current_exception();
          }
          is_done_ = true;
          parent.wake();
        }) {}
  ThreadTask(const ThreadTask&) = delete;
  ThreadTask& operator=(const ThreadTask&) = delete;
  ~ThreadTask() override {
    is_interrupted_ = true;
    environment_.wake();
  }

  bool is_done() const override { return is_done_; }
  void join() override {
    if (thread_.joinable()) thread_.join();
    if (failure_) std::rethrow_exception(failure_);
  }

 private:
  std::atomic<bool> is_interrupted_ = false;
  std::atomic<bool> is_done_ = false;
  std::exception_ptr failure_;
  ProcessEnvironment environment_;
  std::jthread thread_;
};

std::unique_ptr<Task> ProcessEnvironment::spawn(std::function<void(Environment&)> work) {
  return std::make_unique<ThreadTask>(*this, std::move(work));
}

void catch_signals() {
  struct sigaction action {};
  action.sa_handler = [](int) { has_signal = true; };
  action.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
  for (const int signal : {SIGINT, SIGTERM}) ::sigaction(signal, &action, nullptr);
  static_cast<void>(std::signal(SIGPIPE, SIG_IGN));
}

}  // namespace

int run_in_process(const std::function<int(Environment&)>& tool, Signals signals) {
  if (signals == Signals::kInterrupt) catch_signals();
  storage::PosixDisk disk;
  ProcessEnvironment environment(disk, has_signal);
  try {
    return tool(environment);
  } catch (const Failure& failure) {
    if (is_stderr_journal()) environment.print_error("<3>");
    environment.notice(failure.what());
    return std::to_underlying(failure.kind);
  }
}

}  // namespace holdfast::tools
