#include "server/process_info.hpp"

#include <fmt/format.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <sstream>

namespace holdfast::server {

namespace {

std::string seconds(const timeval& time) {
  return fmt::format("{}.{:06}", time.tv_sec, time.tv_usec);
}

long resident_bytes() {
  long pages = 0;
  long resident = 0;
  std::ifstream("/proc/self/statm") >> pages >> resident;
  return resident * ::sysconf(_SC_PAGESIZE);
}

// The peak memory of this process. getrusage() is not used, because its peak may be that of the
// program that started this one.
long resident_bytes_max() {
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word;) {
    if (word != "VmHWM:") continue;
    long kilobytes = 0;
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

}  // namespace

std::vector<std::pair<std::string, std::string>> process_info(std::size_t allocated,
                                                              Allocator allocator) {
  utsname system{};
  ::uname(&system);
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  const rusage main_thread = main_thread_usage();
  const long resident = resident_bytes();
  const double fragmentation =
      static_cast<double>(resident) / static_cast<double>(std::max<std::size_t>(allocated, 1));
  return {
      {"os", fmt::format("{} {} {}", system.sysname, system.release, system.machine)},
      {"process_id", std::to_string(::getpid())},
      {"used_memory_rss", std::to_string(resident)},
      // The kernel updates the peak less often than the current size.
      {"used_memory_peak", std::to_string(std::max(resident_bytes_max(), resident))},
      {"mem_fragmentation_ratio", fmt::format("{:.2f}", fragmentation)},
      {"mem_fragmentation_bytes", std::to_string(resident - static_cast<long>(allocated))},
      {"mem_allocator", std::string(allocator_name(allocator))},
      {"total_system_memory", std::to_string(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE))},
      {"used_cpu_sys", seconds(usage.ru_stime)},
      {"used_cpu_user", seconds(usage.ru_utime)},
      {"used_cpu_sys_main_thread", seconds(main_thread.ru_stime)},
      {"used_cpu_user_main_thread", seconds(main_thread.ru_utime)}};
}

}  // namespace holdfast::server
