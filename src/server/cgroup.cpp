#include "server/cgroup.hpp"

#include <fmt/format.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <sstream>
#include <thread>
#include <vector>

namespace holdfast::server {

namespace {

// Values from here up mean "no limit", which cgroup v1 writes as a number just below 2^63.
constexpr std::uint64_t kNoLimit = std::uint64_t{1} << 62;

// A cgroup controller, such as "memory", with the function that reads a cgroup's limit.
struct Controller {
  std::string name;
  std::uint64_t (*limit_in)(const std::string& folder);

  bool is_in(const std::string& list) const {
    return ("," + list + ",").contains("," + name + ",");
  }
};

// Returns the path of the process's group within its hierarchy. A line of the file looks like
// "4:memory:/a/b" in version 1, and like "0::/a/b" in version 2.
std::optional<std::string> own_cgroup(const Controller& controller, const std::string& root,
                                      bool is_version_2) {
  std::ifstream file(root + "/proc/self/cgroup");
  for (std::string number, controllers, path; std::getline(file, number, ':') &&
                                              std::getline(file, controllers, ':') &&
                                              std::getline(file, path);) {
    if (is_version_2 ? controllers.empty() : controller.is_in(controllers)) return path;
  }
  return std::nullopt;
}

// Returns the lowest memory limit in a cgroup's folder, trying the files of both v1 and v2. In v1
// this includes limits inherited from parents that a container can't see. memory.high counts as a
// limit, because above it the kernel stalls the process, which is as bad as being killed.
std::uint64_t memory_limit_in(const std::string& folder) {
  std::uint64_t lowest = kNoLimit;
  std::uint64_t bytes = 0;
  for (const char* name : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
    if (std::ifstream(folder + name) >> bytes) lowest = std::min(lowest, bytes);
  }
  std::ifstream statistics(folder + "/memory.stat");
  for (std::string name; statistics >> name >> bytes;) {
    if (name == "hierarchical_memory_limit") lowest = std::min(lowest, bytes);
  }
  return lowest;
}

// Returns a cgroup's CPU limit in processors: its quota divided by its period, rounded up. Without
// a limit, the quota is "max" in cgroup v2, and -1 in v1.
std::uint64_t processor_limit_in(const std::string& folder) {
  std::int64_t quota = 0, period = 0;
  if (!(std::ifstream(folder + "/cpu.max") >> quota >> period)) {
    std::ifstream(folder + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(folder + "/cpu.cfs_period_us") >> period;
  }
  if (quota <= 0 || period <= 0) return kNoLimit;
  return static_cast<std::uint64_t>((quota + period - 1) / period);
}

// Returns the lowest limit of `group` and its visible parents. The cgroup `mounted` is mounted at
// `folder`. In a container, `mounted` often equals `group`.
std::uint64_t limit_in_mount(const Controller& controller, const std::string& folder,
                             const std::string& mounted, std::string group) {
  if (mounted != "/") {
    if (!(group + "/").starts_with(mounted + "/")) return kNoLimit;
    group.erase(0, mounted.size());
  }
  std::uint64_t lowest = controller.limit_in(folder);
  for (; group.size() > 1 && group.starts_with('/'); group.erase(group.rfind('/'))) {
    lowest = std::min(lowest, controller.limit_in(folder + group));
  }
  return lowest;
}

// Returns the process's lowest limit over all mounted cgroup file systems. These are found in
// mountinfo, whose lines end with the file system's type, source and options; see proc(5).
std::optional<std::uint64_t> lowest_limit(const Controller& controller, const std::string& root) {
  constexpr std::size_t kMountedField = 3, kFolderField = 4, kFieldsMin = 10;
  std::uint64_t lowest = kNoLimit;
  std::ifstream mounts(root + "/proc/self/mountinfo");
  for (std::string line; std::getline(mounts, line);) {
    std::istringstream words(line);
    const std::vector<std::string> fields(std::istream_iterator<std::string>(words), {});
    if (fields.size() < kFieldsMin) continue;
    const std::string& type = fields[fields.size() - 3];
    const bool is_version_2 = type == "cgroup2";
    if (!is_version_2 && (type != "cgroup" || !controller.is_in(fields.back()))) continue;
    const auto group = own_cgroup(controller, root, is_version_2);
    if (!group) continue;
    lowest = std::min(lowest, limit_in_mount(controller, root + fields[kFolderField],
                                             fields[kMountedField], *group));
  }
  return lowest < kNoLimit ? std::optional(lowest) : std::nullopt;
}

}  // namespace

std::optional<std::uint64_t> cgroup_memory_limit(const std::string& root) {
  return lowest_limit({"memory", memory_limit_in}, root);
}

std::optional<std::uint64_t> cgroup_processor_limit(const std::string& root) {
  return lowest_limit({"cpu", processor_limit_in}, root);
}

std::uint64_t machine_memory() {
  return static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE));
}

std::uint64_t usable_memory() {
  const std::uint64_t machine = machine_memory();
  return std::min(machine, cgroup_memory_limit().value_or(machine));
}

std::size_t usable_processors() {
  cpu_set_t allowed;
  const bool is_known = ::sched_getaffinity(0, sizeof(allowed), &allowed) == 0;
  const std::size_t count = is_known ? static_cast<std::size_t>(CPU_COUNT(&allowed))
                                     : std::thread::hardware_concurrency();
  return std::min<std::size_t>(count, cgroup_processor_limit().value_or(count));
}

std::optional<std::string> memory_limit_warning(std::uint64_t maxmemory,
                                                std::optional<std::uint64_t> cgroup_limit) {
  if (!cgroup_limit || (maxmemory != 0 && maxmemory < *cgroup_limit)) return std::nullopt;
  return fmt::format(
      "the cgroup of this process limits its memory to {} MiB, but --maxmemory is {}. If the data "
      "grows that far, the kernel ends this node before it refuses any write. Set --memory-limit "
      "auto, or --maxmemory well below the limit, for example to {}mb",
      *cgroup_limit >> 20, maxmemory == 0 ? "not set" : fmt::format("{} MiB", maxmemory >> 20),
      (*cgroup_limit >> 20) / 2);
}

}  // namespace holdfast::server
