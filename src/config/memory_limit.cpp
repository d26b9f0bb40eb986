#include "config/memory_limit.hpp"

#include <fmt/format.h>

#include <algorithm>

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
  return std::min<std::uint64_t>(options.memory_limit / 16, 1 << 30);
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
  const std::uint64_t limit = options.memory_limit;
  const auto clients_percent =
      static_cast<std::uint64_t>(-std::min<std::int64_t>(options.maxmemory_clients, 0));
  const std::uint64_t rest = limit - std::min(limit, bytes_besides_data(options));
  return ((rest >> 20) * 100 / (kDataPercent + clients_percent)) << 20;
}

}  // namespace

void follow_memory_limit(Options& options,
                         const std::function<bool(const std::string&)>& is_given) {
  const std::uint64_t limit = options.memory_limit;
  if (limit < kLeastMemoryLimit) return;
  const auto lower = [&](const std::string& name, auto& value, std::uint64_t bytes) {
    using Number = std::remove_reference_t<decltype(value)>;
    if (name.empty() || !is_given(name)) value = std::min(value, static_cast<Number>(bytes));
  };
  replica::Config& replica = options.replica;
  constexpr std::uint64_t kTrackedKeyBytes = 256;
  lower("max-value-bytes", options.value_bytes_max,
        std::min(limit / 64, replica.pending_bytes_max / 2));
  lower("max-key-bytes", options.key_bytes_max, options.value_bytes_max);
  lower("max-pending-bytes", replica.pending_bytes_max,
        std::max(limit / 32, 2 * options.value_bytes_max));
  lower("maxmemory-clients", options.maxmemory_clients,
        std::max(limit / 16, 2 * options.value_bytes_max));
  lower("tracking-table-max-keys", options.tracking_keys_max, limit / 64 / kTrackedKeyBytes);
  lower("", replica.window_bytes, limit / 64);
  lower("", replica.raft.window_bytes, limit / 128);
  lower("", replica.snapshot_send_window_bytes, limit / 128);
  lower("", replica.raft.unwritten_bytes_max, limit / 32);
  if (!is_given("maxmemory")) options.maxmemory = highest_maxmemory(options);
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
  const std::uint64_t limit = options.memory_limit;
  const std::uint64_t request_bytes = request_bytes_of(options);
  return {.maxmemory = options.maxmemory,
          .heap_bytes_max = limit - limit / 8 - 3 * request_bytes,
          .request_bytes_max = request_bytes};
}

}  // namespace holdfast::config
