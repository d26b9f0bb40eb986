#include "tools/common/child_program.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <optional>
#include <system_error>
#include <tuple>
#include <utility>

#include "client/environment.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {
namespace {

constexpr std::size_t kProgramOutputBytesMax = 1 << 20;
constexpr auto kProgramLookInterval = std::chrono::milliseconds(10);

// Collects one output stream of a child process.
class OutputPipe {
 public:
  OutputPipe() {
    if (::pipe2(ends_.data(), O_CLOEXEC) != 0)
      throw client::Failure("can't create a pipe: " + std::generic_category().message(errno));
    ::fcntl(ends_[0], F_SETFL, O_NONBLOCK);
  }
  OutputPipe(const OutputPipe&) = delete;
  OutputPipe& operator=(const OutputPipe&) = delete;
  ~OutputPipe() {
    for (const int end : ends_) ::close(end);
  }

  int write_end() const { return ends_[1]; }
  const std::string& text() const { return text_; }
  bool has_overflowed() const { return text_.size() > kProgramOutputBytesMax; }

  void read_available() {
    std::array<char, 4096> block{};
    while (!has_overflowed()) {
      const ssize_t size = ::read(ends_[0], block.data(), block.size());
      if (size <= 0) return;
      text_.append(block.data(), static_cast<std::size_t>(size));
    }
  }

 private:
  std::array<int, 2> ends_{};
  std::string text_;
};

bool has_controlling_terminal() {
  const int terminal = ::open("/dev/tty", O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (terminal >= 0) ::close(terminal);
  return terminal >= 0;
}

// Owns a child process, and kills it if it is still running at the end.
class ChildProcess {
 public:
  ChildProcess() = default;
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;
  ~ChildProcess() {
    if (pid_ == 0) return;
    if (has_own_group_) ::kill(-pid_, SIGKILL);
    if (::kill(pid_, SIGKILL) == 0) ::waitpid(pid_, nullptr, 0);
  }

  // This uses fork(), because posix_spawn() can't make the child die with this process.
  void start(std::vector<std::string> words) {
    std::vector<char*> arguments(words.size() + 1);
    for (std::size_t at = 0; at < words.size(); ++at) arguments[at] = words[at].data();
    const pid_t parent = ::getpid();
    const pid_t pid = ::fork();
    if (pid < 0)
      throw client::Failure("can't create a process: " + std::generic_category().message(errno));
    if (pid == 0) execute(arguments, parent);
    pid_ = pid;
  }

  // Returns the errno if the program could not be executed, or 0. REQUIRES: the process has ended.
  int start_error() {
    start_error_.read_available();
    return start_error_.text().empty() ? 0 : static_cast<unsigned char>(start_error_.text()[0]);
  }

  // Returns the status from waitpid() if the process has ended. Don't call this again after that.
  std::optional<int> try_reap() {
    int status = 0;
    if (::waitpid(pid_, &status, WNOHANG) == 0) return std::nullopt;
    pid_ = 0;
    return status;
  }

  OutputPipe output;
  OutputPipe errors;

 private:
  // Runs in the child. It must not allocate, because another thread may have held a lock at fork().
  [[noreturn]] void execute(const std::vector<char*>& arguments, pid_t parent) const {
    constexpr int kReportFile = STDERR_FILENO + 1;
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) ::_exit(1);
    if (has_own_group_) ::setpgid(0, 0);
    std::ignore = std::signal(SIGPIPE, SIG_DFL);
    ::dup2(output.write_end(), STDOUT_FILENO);
    ::dup2(errors.write_end(), STDERR_FILENO);
    ::dup2(::open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
    ::dup3(start_error_.write_end(), kReportFile, O_CLOEXEC);
    ::closefrom(kReportFile + 1);
    ::execvp(arguments[0], arguments.data());
    const auto error = static_cast<unsigned char>(errno);
    std::ignore = ::write(kReportFile, &error, 1);
    ::_exit(1);
  }

  OutputPipe start_error_;
  pid_t pid_ = 0;
  // A process group lets us kill the child's children too. But in a terminal the child stays in our
  // group, so that it can prompt for a password and gets Ctrl-C.
  bool has_own_group_ = !has_controlling_terminal();
};

}  // namespace

// This waits for the exit and not for the end of the pipes, because the program may leave a daemon
// behind that keeps them open.
std::expected<std::string, ProgramFailure> output_of_program(
    std::vector<std::string> words, Duration time_max, const std::function<void()>& while_waiting) {
  client::Environment& clock = client::system_environment();
  ChildProcess child;
  const auto failure = [&](std::string cause, bool has_started = true) {
    return std::unexpected(ProgramFailure{std::move(cause), child.errors.text(), has_started});
  };
  child.start(std::move(words));
  std::optional<int> ended;
  for (const Instant deadline = clock.now() + time_max; !ended;) {
    if (clock.now() >= deadline) return failure("did not finish within " + time_as_text(time_max));
    clock.sleep(kProgramLookInterval);
    ended = child.try_reap();
    while_waiting();
    for (OutputPipe* pipe : {&child.output, &child.errors}) {
      pipe->read_available();
      if (pipe->has_overflowed()) return failure("printed more than 1 MiB");
    }
  }
  if (const int error = child.start_error())
    return failure("can't be started: " + std::generic_category().message(error),
                   /*has_started=*/false);
  if (WIFSIGNALED(*ended)) return failure(fmt::format("was ended by signal {}", WTERMSIG(*ended)));
  if (*ended != 0) return failure(fmt::format("exited with code {}", WEXITSTATUS(*ended)));
  return child.output.text();
}

}  // namespace holdfast::tools
