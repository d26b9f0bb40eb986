#include "sim/tool_process.hpp"

#include <algorithm>
#include <exception>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "sim/fiber.hpp"

namespace holdfast::sim {

namespace {

// These two constants have the same values as in the real tools::Environment.
constexpr Duration kSleepMax = std::chrono::milliseconds(200);
constexpr Duration kKeepAliveTime = std::chrono::seconds(20);
// Minimum duration of a wait, so that virtual time advances even if a tool polls in a loop.
constexpr Duration kWaitMin = std::chrono::microseconds(100);

}  // namespace

// One simulated thread of the tool. It is also the Environment for the code on that thread.
class ToolProcess::Thread final : public tools::Environment {
 public:
  Thread(ToolProcess& process, std::function<void(tools::Environment&)> work, Thread* parent)
      : fiber([this, parent, work = std::move(work)] { run(work, parent); }), process_(process) {
    if (parent != nullptr) variables = parent->variables;
  }

  Instant now() override { return process_.now(); }
  void sleep(Duration time) override {
    is_sleeping_ = true;
    process_.wait(is_woken_ ? now() : now() + std::min(time, kSleepMax));
    is_sleeping_ = is_woken_ = false;
  }
  void wake() override {
    is_woken_ = true;
    if (is_sleeping_) process_.resume_at(*this, now());
  }
  void interrupt() {
    is_interrupted_ = true;
    wake();
  }
  void stop_if_interrupted() override {
    if (is_interrupted_ || process_.is_dead()) throw tools::Interrupted();
  }
  void forget_interruption() override { is_interrupted_ = false; }
  std::unique_ptr<tools::Task> spawn(std::function<void(tools::Environment&)> work) override;
  std::expected<std::unique_ptr<client::Stream>, std::string> connect(const Address& address,
                                                                      const tls::Context* tls,
                                                                      Instant until) override;

  std::uint64_t unix_ms() override {
    return static_cast<std::uint64_t>(unix_time(now()) / std::chrono::milliseconds(1));
  }
  std::uint64_t random() override { return process_.rng_.seed(); }
  storage::Disk& disk() override { return *process_.disk_; }
  std::vector<std::string> temporary_folders() override { return {"/tmp"}; }
  bool has_terminal() override { return false; }
  void print(std::string_view text) override {
    if (process_.is_output_closed_) throw tools::OutputClosed();
    if (process_.is_dead() || text.empty()) return;
    process_.cluster_.events().note(checksum(text));
    process_.output_ += text;
  }
  void print_error(std::string_view text) override {
    if (process_.is_dead()) return;
    process_.errors_ += text;
    process_.cluster_.report_action(std::string(text.substr(0, text.rfind('\n'))));
  }

  std::uint64_t turn = 0;  // counts resumptions, so that stale wake-up events can be ignored
  std::exception_ptr failure;
  Thread* joiner = nullptr;
  Fiber fiber;

 private:
  void run(const std::function<void(tools::Environment&)>& work, Thread* parent) {
    const ChecksThrow checks_throw;
    try {
      work(*this);
    } catch (...) {
      failure = std::current_exception();
    }
    if (parent != nullptr) parent->wake();
    if (joiner != nullptr) process_.resume_at(*joiner, now());
  }

  ToolProcess& process_;
  bool is_interrupted_ = false;
  bool is_sleeping_ = false;
  bool is_woken_ = false;
};

class ToolProcess::Spawned final : public tools::Task {
 public:
  Spawned(ToolProcess& process, Thread& thread) : process_(process), thread_(thread) {}
  Spawned(const Spawned&) = delete;
  Spawned& operator=(const Spawned&) = delete;
  ~Spawned() override {
    thread_.interrupt();
    await_end();
  }

  bool is_done() const override { return thread_.fiber.is_done(); }
  void join() override {
    await_end();
    if (thread_.failure) std::rethrow_exception(thread_.failure);
  }

 private:
  void await_end() {
    thread_.joiner = process_.running_;
    while (!thread_.fiber.is_done()) process_.wait(process_.now() + kKeepAliveTime);
  }

  ToolProcess& process_;
  Thread& thread_;
};

class ToolProcess::Connection final : public client::Stream, private StreamEnd {
 public:
  Connection(ToolProcess& process, Route route)
      : process_(process), route_(std::move(route)), answered_at_(process.now()) {
    StreamEnd& end = *this;
    id_ = route_.streams->connect(end, kClient, route_.node, route_.is_shard_port);
  }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection() override {
    if (!is_closed_) route_.streams->close_by_client(id_);
  }

  std::expected<void, std::string> establish(Instant until) {
    while (!is_connected_ && !is_closed_ && process_.now() < until) wait(until);
    if (is_connected_) return {};
    return std::unexpected(is_closed_ ? "connect: Connection refused" : "connect: timed out");
  }

  void queue(std::string_view bytes) override { unsent_ += bytes; }
  bool has_unsent() const override { return !unsent_.empty(); }

  std::expected<bool, std::string> transfer(std::string& in, Instant until) override {
    if (unsent_.empty() && arrived_.empty() && !is_closed_) wait(until);
    if (process_.is_dead()) return std::unexpected("this process was killed");
    if (is_closed_ && arrived_.empty()) return std::unexpected("the connection was closed");
    if (!arrived_.empty() || route_.streams->is_answered(id_)) answered_at_ = process_.now();
    if (process_.now() - answered_at_ >= kKeepAliveTime) {
      return std::unexpected("receive: Connection timed out");
    }
    const bool moves = !unsent_.empty() || !arrived_.empty();
    if (!unsent_.empty()) {
      route_.sent(unsent_);
      route_.streams->send_to_node(id_, std::exchange(unsent_, {}));
    }
    if (!arrived_.empty()) route_.received(arrived_);
    in += std::exchange(arrived_, {});
    return moves;
  }

 private:
  // Waits for activity on the connection, or for the deadline `until`. The longer the connection
  // has been idle, the more a short wait is extended. This keeps a polling tool from slowing down
  // the simulation with thread switches.
  void wait(Instant until) {
    const Duration least = std::min((process_.now() - heard_at_) / 2, kSleepMax);
    waiter_ = process_.running_;
    process_.wait(std::max(until, process_.now() + least));
    waiter_ = nullptr;
  }
  void notify() {
    heard_at_ = process_.now();
    if (waiter_ != nullptr) process_.resume_at(*waiter_, route_.streams->now());
  }
  void stream_connected(StreamId /*id*/) override {
    is_connected_ = true;
    notify();
  }
  void stream_received(StreamId /*id*/, std::string_view bytes) override {
    arrived_ += bytes;
    notify();
  }
  void stream_closed(StreamId /*id*/) override {
    is_closed_ = true;
    notify();
  }

  ToolProcess& process_;
  Route route_;
  StreamId id_ = 0;
  Thread* waiter_ = nullptr;
  std::string unsent_;
  std::string arrived_;
  Instant answered_at_;  // when the other machine last sent data or answered a keep-alive probe
  Instant heard_at_ = answered_at_;
  bool is_connected_ = false;
  bool is_closed_ = false;
};

std::unique_ptr<tools::Task> ToolProcess::Thread::spawn(
    std::function<void(tools::Environment&)> work) {
  return std::make_unique<Spawned>(process_, process_.add_thread(std::move(work), this));
}

std::expected<std::unique_ptr<client::Stream>, std::string> ToolProcess::Thread::connect(
    const Address& address, const tls::Context* /*tls*/, Instant until) {
  auto route = process_.is_dead() ? std::nullopt : process_.router_(address);
  if (!route) return std::unexpected("connect: No route to host");
  auto connection = std::make_unique<Connection>(process_, std::move(*route));
  const auto established = connection->establish(until);
  if (!established) return std::unexpected(established.error());
  return connection;
}

ToolProcess::ToolProcess(Cluster& cluster, Rng rng, std::unique_ptr<VirtualDisk> disk,
                         Router router, std::function<void(ToolProcess&)> waited, Main main)
    : cluster_(cluster),
      rng_(rng),
      disk_(std::move(disk)),
      router_(std::move(router)),
      waited_(std::move(waited)) {
  // NOLINTNEXTLINE(bugprone-unused-return-value): an earlier run may have made it
  static_cast<void>(disk_->make_dir("/tmp"));
  add_thread([this, main = std::move(main)](auto& environment) { run_main(main, environment); },
             nullptr);
}

ToolProcess::~ToolProcess() {
  if (!has_ended()) kill(false);
}

void ToolProcess::run_main(const Main& main, tools::Environment& environment) {
  int code = 0;
  try {
    code = main(environment);
  } catch (const tools::Failure& failure) {
    environment.notice(failure.what());
    code = std::to_underlying(failure.kind);
  }
  if (!is_dead()) exit_code_ = code;
}

ToolProcess::Thread& ToolProcess::add_thread(std::function<void(tools::Environment&)> work,
                                             Thread* parent) {
  Thread& thread = *threads_.emplace_back(std::make_unique<Thread>(*this, std::move(work), parent));
  resume_at(thread, now());
  return thread;
}

bool ToolProcess::has_ended() const {
  return threads_.front()->fiber.is_done();
}

void ToolProcess::wait(Instant until) {
  Thread& thread = *running_;
  resume_at(thread, std::max(until, now() + kWaitMin));
  thread.fiber.yield();
}

void ToolProcess::resume_at(Thread& thread, Instant when) {
  if (is_dead()) return;
  timers_.after(std::max(when - cluster_.now(), Duration()), [this, &thread, turn = thread.turn] {
    if (turn != thread.turn) return;
    if (cluster_.now() < suspended_until_) return resume_at(thread, suspended_until_);
    resume(thread);
    if (is_dead()) return kill(true);
    // A tool reports expected errors as Failure. Any other exception would crash the real program,
    // so rethrow it to fail the simulation.
    if (threads_.front()->failure) std::rethrow_exception(threads_.front()->failure);
    if (!has_ended()) waited_(*this);
  });
}

void ToolProcess::resume(Thread& thread) {
  ++thread.turn;
  if (thread.fiber.is_done()) return;
  running_ = &thread;
  thread.fiber.resume();
  running_ = nullptr;
}

void ToolProcess::strike(Blow blow) {
  constexpr std::uint64_t kOperationsMax = 30;
  if (has_ended()) return;
  was_struck_ = true;
  if (blow == Blow::kInterrupt) return threads_.front()->interrupt();
  if (blow != Blow::kPowerLossAtDisk) return kill(blow == Blow::kPowerLoss);
  const std::uint64_t operations = rng_.between(1, kOperationsMax);
  power_off_at_ = disk_->operations() + operations;
  disk_->power_off_at(operations);
}

// Kills the tool. Its threads must still run to their end, or the objects on their stacks would
// leak. They have no visible effect meanwhile: each wait fails, nothing is sent or printed, and
// their changes to files are thrown away.
void ToolProcess::kill(bool loses_power) {
  is_killed_ = true;
  auto survivor = loses_power ? disk_after_power_loss() : copy_of_disk();
  const auto is_done = [](const auto& thread) { return thread->fiber.is_done(); };
  while (!std::ranges::all_of(threads_, is_done)) {
    time_of_unwinding_ += std::chrono::seconds(1);
    CHECK_MSG(time_of_unwinding_ < std::chrono::hours(1), "a tool ignores its interruption");
    // NOLINTNEXTLINE(modernize-loop-convert): a task may spawn another one
    for (std::size_t i = 0; i < threads_.size(); ++i) resume(*threads_[i]);
  }
  for (const auto& thread : threads_) ++thread->turn;
  disk_ = std::move(survivor);
}

std::unique_ptr<VirtualDisk> ToolProcess::disk_after_power_loss() {
  using Unsynced = VirtualDisk::Unsynced;
  disk_->power_on(rng_.chance(0.5) ? Unsynced::kLost : Unsynced::kRandom, rng_.prng());
  return copy_of_disk();
}

}  // namespace holdfast::sim
