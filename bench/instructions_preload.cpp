// The library in LD_PRELOAD with which bench/instructions runs a server under Valgrind.
//
// It gives the server a clock that counts turns. Real time would make the number of instructions
// depend on the machine's load, because a turn ends after some milliseconds, and timers cause
// turns.
#include <sys/epoll.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <ctime>
#include <optional>
#include <string>

namespace {

// A real turn takes about this long. A longer time would exaggerate periodic work.
constexpr std::int64_t kTurnUs = 50;
// The node must be idle for this much real time before its clock jumps to its next timer.
constexpr int kIdleMs = 250;
// All clocks begin in the year 2096. The kernel compares the deadlines of other threads with the
// real clocks, so those threads don't wake up periodically.
constexpr std::int64_t kBeginSeconds = 4'000'000'000;

// The C library's functions have no parameter through which the time could be passed.
std::atomic<std::int64_t> passed_us{0};  // NOLINT(*-avoid-non-const-global-variables)

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): glibc's names are reserved.
extern "C" int clock_gettime(clockid_t /*clock*/, timespec* time) noexcept {
  const std::int64_t us = passed_us;
  *time = {.tv_sec = kBeginSeconds + us / 1'000'000, .tv_nsec = us % 1'000'000 * 1000};
  return 0;
}

extern "C" int epoll_wait(int epoll, epoll_event* events, int events_max, int timeout_ms) {
  const int real_ms = timeout_ms > 0 ? std::max(timeout_ms, kIdleMs) : timeout_ms;
  const int count = ::epoll_pwait(epoll, events, events_max, real_ms, nullptr);
  if (count > 0) passed_us += kTurnUs;
  if (count == 0) passed_us += std::int64_t{timeout_ms} * 1000;
  return count;
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)

// Valgrind computes `long double` with only 64 bits, so kv::self_test() fails, and the server would
// not start. This symbol's name makes Valgrind call this function instead; see
// I_REPLACE_SONAME_FNNAME_ZU in valgrind.h.
std::optional<std::string> passing_self_test() asm(
    "_vgr00000ZU_NONE__ZN8holdfast2kv9self_testB5cxx11Ev");

std::optional<std::string> passing_self_test() {
  return std::nullopt;
}
