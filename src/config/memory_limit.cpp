#include "config/memory_limit.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

namespace holdfast::config {

namespace {

// Memory for the program, its threads, the in-memory log, and the buffers for snapshots and peers.
constexpr std::uint64_t kFixedBytes = 64 << 20;
// The resident memory to plan for the data, as a percentage of maxmemory. The share above 100
// covers fragmentation, writes that may exceed maxmemory, and old values that a running snapshot
// keeps alive.
constexpr std::uint64_t kDataPercent = 140;
constexpr std::uint64_t kLeastMemoryLimit = 128 << 20;

std::uint64_t request_bytes_of(const Options& options) {
  return std::min<std::uint64_t>(options.memory_limit_in_force() / 16, 1 << 30);
}

// Returns the memory to set aside for everything but the data. request_bytes_of() counts three
// times: a request may use that much for Lua, again for its replies, and again for the data that it
// adds. `pending_bytes_max` counts twice, because writes and reads have separate queues.
std::uint64_t bytes_besides_data(const Options& options) {
  const auto clients =
      static_cast<std::uint64_t>(std::max<std::int64_t>(options.maxmemory_clients, 0));
  return kFixedBytes + 3 * request_bytes_of(options) + 2 * options.replica.pending_bytes_max +
         clients;
}

std::uint64_t highest_maxmemory(const Options& options) {
  const std::uint64_t limit = options.memory_limit_in_force();
  const auto clients_percent =
      static_cast<std::uint64_t>(-std::min<std::int64_t>(options.maxmemory_clients, 0));
  const std::uint64_t rest = limit - std::min(limit, bytes_besides_data(options));
  return ((rest >> 20) * 100 / (kDataPercent + clients_percent)) << 20;
}

// Lowers the limits for buffers and values to their shares of the memory limit.
void lower_other_limits(Options& options, const IsGiven& is_given) {
  const std::uint64_t limit = options.memory_limit_in_force();
  const auto lower = [&](const std::string& name, auto& value, std::uint64_t bytes) {
    using Number = std::remove_reference_t<decltype(value)>;
    if (name.empty() || !is_given(name)) value = std::min(value, static_cast<Number>(bytes));
  };
  replica::Config& replica = options.replica;
  constexpr std::uint64_t kTrackedKeyBytes = 256;
  const std::uint64_t given_key_bytes = is_given("max-key-bytes") ? options.key_bytes_max : 0;
  lower("max-value-bytes", options.value_bytes_max,
        std::min(std::max(limit / 64, given_key_bytes), replica.pending_bytes_max / 2));
  lower("max-key-bytes", options.key_bytes_max, options.value_bytes_max);
  lower("max-pending-bytes", replica.pending_bytes_max,
        std::max(limit / 32, 2 * options.value_bytes_max));
  lower("maxmemory-clients", options.maxmemory_clients,
        std::max(limit / 16, 2 * options.value_bytes_max));
  lower("tracking-table-max-keys", options.tracking_keys_max, limit / 64 / kTrackedKeyBytes);
  lower("", replica.window_bytes, limit / 64);
  lower("", replica.raft.window_bytes, limit / 128);
  lower("", replica.snapshot_send_window_bytes, limit / 128);
  lower("", replica.state_window_bytes, limit / 128);
  lower("", replica.raft.unwritten_bytes_max, limit / 32);
}

// Returns the maxmemory that follows from a memory-limit if no other limit is set.
std::uint64_t usual_maxmemory(std::uint64_t limit) {
  Options options;
  options.memory_limit = limit;
  lower_other_limits(options, [](const std::string&) { return false; });
  return highest_maxmemory(options);
}

// The machine's share is rounded, so that machines that differ by a few pages get the same limits.
// In a container that is too small for any memory-limit, the least one is better than none.
std::uint64_t default_limit_for(const HostMemory& host) {
  constexpr std::uint64_t kStepBytes = 64 << 20;
  const bool has_container_limit = host.usable_bytes < host.machine_bytes;
  const std::uint64_t machine_share = host.machine_bytes / 4 * 3 / kStepBytes * kStepBytes;
  return std::max(has_container_limit ? host.usable_bytes : machine_share, kLeastMemoryLimit);
}

}  // namespace

// The default limit must not keep a node from starting. So its maxmemory does not shrink if the
// operator has given the buffers more than their share, and check_memory_limit() ignores it.
void follow_memory_limit(Options& options, const IsGiven& is_given, const HostMemory& host) {
  options.usable_memory = host.usable_bytes;
  const bool is_default = !is_given("memory-limit") && !is_given("maxmemory");
  options.default_memory_limit = is_default ? default_limit_for(host) : 0;
  if (options.memory_limit_in_force() < kLeastMemoryLimit) return;
  lower_other_limits(options, is_given);
  if (is_default) {
    options.maxmemory = usual_maxmemory(options.default_memory_limit);
  } else if (!is_given("maxmemory")) {
    options.maxmemory = highest_maxmemory(options);
  }
}

std::uint64_t memory_limit_for(std::uint64_t maxmemory) {
  std::uint64_t limit = kLeastMemoryLimit;
  while (usual_maxmemory(limit) < maxmemory) limit += std::bit_floor(limit) / 8;
  return limit;
}

std::optional<std::string> check_memory_limit(const Options& options) {
  const std::uint64_t limit = options.memory_limit;
  if (limit == 0) return std::nullopt;
  if (limit < kLeastMemoryLimit) {
    return fmt::format("--memory-limit is {} bytes, but a node needs at least 128mb", limit);
  }
  const std::uint64_t highest = highest_maxmemory(options);
  if (highest == 0 || options.maxmemory_clients == 0) {
    return fmt::format(
        "--memory-limit {}mb leaves no room for data beside --maxmemory-clients, "
        "--max-pending-bytes "
        "and --max-value-bytes. Remove these, so that they follow from it",
        limit >> 20);
  }
  if (options.maxmemory != 0 && options.maxmemory <= highest) return std::nullopt;
  return fmt::format(
      "--memory-limit {}mb needs a --maxmemory of at most {}mb, which is the default", limit >> 20,
      highest >> 20);
}

// Returns the limits that the replica enforces. With maxmemory-policy set, `maxmemory` alone does
// not bound the heap, because a running snapshot may keep all evicted keys in memory. So writes are
// also refused above `heap_bytes_max`.
replica::MemoryLimits memory_limits(const Options& options) {
  const std::uint64_t limit = options.memory_limit_in_force();
  const std::uint64_t request_bytes = request_bytes_of(options);
  const bool is_default = options.default_memory_limit != 0;
  const std::uint64_t usable = options.usable_memory;
  const std::uint64_t nearly_all = usable - std::min(usable, std::max(usable / 8, kFixedBytes));
  return {.maxmemory = options.maxmemory,
          .heap_bytes_max = limit - limit / 8 - 3 * request_bytes,
          .request_bytes_max = request_bytes,
          .kept_indexes_bytes_max = is_default ? nearly_all : 0,
          .may_evict = !is_default};
}

}  // namespace holdfast::config
