#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace holdfast::server {

// Returns the lowest memory limit of this process's control group and of its parents, in bytes, or
// nullopt if there is none. Both versions of control groups are understood. `root` is put before
// all paths, so that tests can provide the files.
std::optional<std::uint64_t> cgroup_memory_limit(const std::string& root = "");

std::uint64_t machine_memory();
// The memory of the machine, or the limit of the control group if that is lower.
std::uint64_t usable_memory();

// Returns how many processors' worth of time the control group allows, rounded up, or nullopt if
// there is no limit.
std::optional<std::uint64_t> cgroup_processor_limit(const std::string& root = "");
// The number of processors that this process may run on, capped by cgroup_processor_limit().
std::size_t usable_processors();

// Returns a warning for the operator if the kernel would end the process before --maxmemory makes
// it refuse writes. `maxmemory` is zero if it is not set.
std::optional<std::string> memory_limit_warning(std::uint64_t maxmemory,
                                                std::optional<std::uint64_t> cgroup_limit);

}  // namespace holdfast::server
