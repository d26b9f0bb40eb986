#include "server/process_info.hpp"

#include <fmt/format.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "server/cgroup.hpp"
#include "server/monitoring/sensors.hpp"

namespace holdfast::server {

namespace {

std::string seconds(const timeval& time) {
  return fmt::format("{}.{:06}", time.tv_sec, time.tv_usec);
}

// The peak memory of this process. getrusage() is not used, because its peak may be that of the
// program that started this one.
std::uint64_t resident_bytes_max() {
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word;) {
    if (word != "VmHWM:") continue;
    std::uint64_t kilobytes = 0;
    status >> kilobytes;
    return kilobytes * 1024;
  }
  return 0;
}

// While the main thread waits for a slow disk, the log's thread runs the node. It can only get the
// main thread's times from proc(5), rounded down to clock ticks.
rusage main_thread_usage() {
  rusage usage{};
  if (::gettid() == ::getpid()) {
    ::getrusage(RUSAGE_THREAD, &usage);
    return usage;
  }
  std::string line, skipped;
  std::getline(std::ifstream(fmt::format("/proc/self/task/{}/stat", ::getpid())), line);
  std::istringstream fields(line.substr(line.rfind(')') + 1));
  for (int field = 3; field < 14; ++field) fields >> skipped;
  const long ticks_per_second = ::sysconf(_SC_CLK_TCK);
  for (timeval* time : {&usage.ru_utime, &usage.ru_stime}) {
    long ticks = 0;
    fields >> ticks;
    *time = {ticks / ticks_per_second, ticks % ticks_per_second * 1'000'000 / ticks_per_second};
  }
  return usage;
}

using InfoLines = std::vector<std::pair<std::string, std::string>>;

// Adds by how much the first amount exceeds the second one, as a ratio and in bytes.
void add_excess(const std::string& name, std::size_t bytes, std::size_t base, InfoLines& lines) {
  const auto divisor = static_cast<double>(std::max<std::size_t>(base, 1));
  lines.emplace_back(name + "_ratio", fmt::format("{:.2f}", static_cast<double>(bytes) / divisor));
  lines.emplace_back(name + "_bytes", std::to_string(static_cast<std::int64_t>(bytes - base)));
}

void add_jemalloc(std::size_t resident, InfoLines& lines) {
  const JemallocBytes bytes = jemalloc_totals();
  lines.emplace_back("allocator_allocated", std::to_string(bytes.allocated));
  lines.emplace_back("allocator_active", std::to_string(bytes.active));
  lines.emplace_back("allocator_resident", std::to_string(bytes.resident));
  add_excess("allocator_frag", bytes.active, bytes.allocated, lines);
  add_excess("allocator_rss", bytes.resident, bytes.active, lines);
  add_excess("rss_overhead", resident, bytes.resident, lines);
}

}  // namespace

std::vector<std::pair<std::string, std::string>> process_info(std::size_t allocated,
                                                              Allocator allocator) {
  utsname system{};
  ::uname(&system);
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  const rusage main_thread = main_thread_usage();
  const std::uint64_t resident = resident_bytes();
  std::error_code unknown;
  InfoLines lines{
      {"os", fmt::format("{} {} {}", system.sysname, system.release, system.machine)},
      {"monotonic_clock", "POSIX clock_gettime"},
      {"multiplexing_api", "epoll"},
      {"process_id", std::to_string(::getpid())},
      {"process_supervised", std::getenv("NOTIFY_SOCKET") != nullptr ? "systemd" : "no"},
      {"executable", std::filesystem::read_symlink("/proc/self/exe", unknown).string()},
      {"used_memory_rss", std::to_string(resident)},
      // The kernel updates the peak less often than the current size.
      {"used_memory_peak", std::to_string(std::max(resident_bytes_max(), resident))},
      {"mem_allocator", allocator == Allocator::kJemalloc ? "jemalloc" : "libc"},
      {"total_system_memory", std::to_string(machine_memory())},
      {"used_cpu_sys", seconds(usage.ru_stime)},
      {"used_cpu_user", seconds(usage.ru_utime)},
      {"used_cpu_sys_main_thread", seconds(main_thread.ru_stime)},
      {"used_cpu_user_main_thread", seconds(main_thread.ru_utime)}};
  add_excess("mem_fragmentation", resident, allocated, lines);
  if (allocator == Allocator::kJemalloc) add_jemalloc(resident, lines);
  rusage children{};
  ::getrusage(RUSAGE_CHILDREN, &children);
  lines.emplace_back("used_cpu_sys_children", seconds(children.ru_stime));
  lines.emplace_back("used_cpu_user_children", seconds(children.ru_utime));
  // Clang calls itself 4.2.1, as in a Redis that it has compiled.
  lines.emplace_back("gcc_version",
                     fmt::format("{}.{}.{}", __GNUC__, __GNUC_MINOR__, __GNUC_PATCHLEVEL__));
  return lines;
}

}  // namespace holdfast::server
