#include "server/entry_monitor.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdlib>
#include <new>
#include <utility>

#include "kv/request/transaction.hpp"
#include "server/monitoring/sensors.hpp"

namespace holdfast::server {

namespace {

// The monitor's polling interval. It is short, so that an entry is reported before it exhausts the
// memory: a process can grow by only about 20 MB in this time.
constexpr Duration kEntryLookInterval = std::chrono::milliseconds(20);
constexpr Duration kCostlyTime = std::chrono::seconds(1);
constexpr std::uint64_t kCostlyBytes = 32 << 20;

struct FatalSignal {
  int number;
  std::string_view name;
};
constexpr std::array<FatalSignal, 5> kFatalSignals{{{SIGABRT, "SIGABRT"},
                                                    {SIGSEGV, "SIGSEGV"},
                                                    {SIGBUS, "SIGBUS"},
                                                    {SIGFPE, "SIGFPE"},
                                                    {SIGILL, "SIGILL"}}};

// A signal handler can reach only global variables.
std::atomic<std::uint64_t> entry_in_execution = 0;
std::array<struct sigaction, NSIG> earlier_actions;
std::array<char, 64 << 10> handler_stack;  // the usual stack may have overflowed

// Writes to stderr which log entry was executing when the process failed. It allocates no memory,
// and is safe to call in a signal handler.
void name_fatal_entry(std::uint64_t entry, std::string_view cause) {
  std::array<char, 512> line;
  const auto written = fmt::format_to_n(
      line.data(), line.size(),
      "holdfast: the process ends ({:.200}) while it executes log entry {}. If that happens again, "
      "see docs/failures.md, \"An entry that ends every node\"\n",
      cause, entry);
  ::alarm(2);  // ends the process if the write below blocks on a full pipe
  [[maybe_unused]] const ssize_t ignored = ::write(STDERR_FILENO, line.data(), written.size);
}

void on_fatal_signal(int number, siginfo_t* signal, void*) {
  if (const std::uint64_t entry = entry_in_execution.exchange(0)) {
    name_fatal_entry(entry, std::ranges::find(kFatalSignals, number, &FatalSignal::number)->name);
  }
  ::sigaction(number, &earlier_actions[static_cast<std::size_t>(number)], nullptr);
  // Trigger the previous handler. A hardware fault recurs by itself on return, but a signal from
  // kill() or abort() must be raised again.
  if (signal->si_code <= 0) static_cast<void>(::raise(number));
}

// Returns the name by which users know the command. An internal command has the name of the
// client's command for which it stands, or "internal" if it is a node's own work.
std::string_view public_name_of(const kv::Command& row) {
  if (!row.is_internal()) return row.name;
  if (row.name == kv::kExec) return "exec";
  if (row.name == kv::kVersions) return "watch";
  return row.checked_as != nullptr ? row.checked_as->name : "internal";
}

}  // namespace

std::optional<std::string> CostlyEntries::look(Instant now, std::uint64_t entry,
                                               std::uint64_t resident_bytes) {
  const std::uint64_t last_bytes =
      std::exchange(last_bytes_, resident_bytes).value_or(resident_bytes);
  if (entry != entry_) {
    const std::uint64_t ended = std::exchange(entry_, entry);
    first_seen_ = now;
    bytes_before_ = last_bytes;
    // Log that a reported entry has finished, so that it is not blamed for a later crash.
    if (std::exchange(reports_, 0) > 0) return fmt::format("log entry {} was executed", ended);
  }
  const Duration time = now - first_seen_;
  const std::uint64_t bytes = resident_bytes - std::min(resident_bytes, bytes_before_);
  const std::uint32_t factor = 1U << std::min(reports_, 30);
  if (entry == 0 || (time < kCostlyTime * factor && bytes < kCostlyBytes * factor)) {
    return std::nullopt;
  }
  ++reports_;
  return fmt::format("executing log entry {}, which has taken {} ms and {} MiB of memory so far",
                     entry, time / std::chrono::milliseconds(1), bytes >> 20);
}

std::optional<std::string> BusyMeter::look(Instant now, std::uint64_t entry,
                                           const kv::Activity::Seen& seen) {
  constexpr int kShortLooksMax = 3;
  if (std::exchange(request_, seen.request) != seen.request || seen.command == nullptr) {
    if (!since_ || ++short_looks_ <= kShortLooksMax) return std::nullopt;
    since_.reset();
    busy_.reset();
    reported_ = {};
    return std::nullopt;
  }
  short_looks_ = 0;
  if (!since_) since_ = now;
  const Duration time = now - *since_;
  if (time < kCostlyTime) return std::nullopt;
  busy_ = health::Busy{static_cast<std::uint64_t>(time / std::chrono::milliseconds(1)), entry,
                       std::string(public_name_of(*seen.command)), seen.script, seen.user};
  if (time < 2 * reported_) return std::nullopt;
  reported_ = time;
  return "this node " + busy_->text();
}

EntryMonitor::EntryMonitor(std::function<void(const std::string&)> report)
    : report_(std::move(report)), thread_(kEntryLookInterval, [this](auto&) { look(); }) {
  stack_t stack{};
  if (::sigaltstack(nullptr, &stack) == 0 && (stack.ss_flags & SS_DISABLE) != 0) {
    stack = {.ss_sp = handler_stack.data(), .ss_flags = 0, .ss_size = handler_stack.size()};
    ::sigaltstack(&stack, nullptr);
  }
  struct sigaction action {};
  action.sa_sigaction = on_fatal_signal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  for (const FatalSignal& signal : kFatalSignals) {
    ::sigaction(signal.number, &action, &earlier_actions[static_cast<std::size_t>(signal.number)]);
  }
}

EntryMonitor::~EntryMonitor() {
  for (const FatalSignal& signal : kFatalSignals) {
    ::sigaction(signal.number, &earlier_actions[static_cast<std::size_t>(signal.number)], nullptr);
  }
}

std::atomic<std::uint64_t>& EntryMonitor::entry() {
  return entry_in_execution;
}

void EntryMonitor::exit_if_executing(const std::exception& error) {
  const std::uint64_t entry = entry_in_execution;
  if (entry == 0) return;
  const bool lacks_memory = dynamic_cast<const std::bad_alloc*>(&error) != nullptr;
  name_fatal_entry(entry, lacks_memory ? "out of memory" : error.what());
  std::_Exit(1);
}

std::optional<health::Busy> EntryMonitor::busy() const {
  const std::lock_guard lock(busy_mutex_);
  return busy_;
}

void EntryMonitor::look() {
  const auto time = std::chrono::steady_clock::now().time_since_epoch();
  const Instant now(std::chrono::duration_cast<Duration>(time));
  if (const auto line = meter_.look(now, entry(), activity_.look())) report_(*line);
  if (const auto line = costly_.look(now, entry(), resident_bytes())) report_(*line);
  const std::lock_guard lock(busy_mutex_);
  busy_ = meter_.busy();
}

}  // namespace holdfast::server
