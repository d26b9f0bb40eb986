#include "kv/request/state_limits.hpp"

#include <algorithm>
#include <string>

#include "kv/request/request.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

bool limits_state(const Execution& execution) {
  return has(execution.rules, feature::kStateMemory) &&
         execution.memory.maxmemory >= kRealMaxmemoryMin;
}

// Returns the bytes by which the footprint can grow until it reaches footprint_max + `reserve`.
std::uint64_t free_footprint(const Execution& execution, std::uint64_t reserve) {
  const std::uint64_t limit = std::min(execution.memory.footprint_max, UINT64_MAX / 2) + reserve;
  return limit - std::min(limit, footprint_of(execution));
}

}  // namespace

// Even a full store allows kAlwaysBytes of definitions, such as scripts. An application may have to
// load its scripts before it can delete any data.
//
// With `memory-limit` (request_bytes_max != 0), definitions may take only a fraction of the memory,
// because a snapshot or an undo copies all of them at once.
std::uint64_t definition_bytes_max(const Execution& execution, std::uint64_t bytes) {
  constexpr std::uint64_t kAlwaysBytes = 2 << 20;
  if (!limits_state(execution)) return UINT64_MAX;
  const MemoryBudget& memory = execution.memory;
  std::uint64_t fitting = bytes + free_footprint(execution, memory.maxmemory / 64);
  if (memory.request_bytes_max != 0) {
    fitting = std::min(fitting, std::max(memory.request_bytes_max, memory.maxmemory / 4));
  }
  return std::max({bytes, fitting, kAlwaysBytes});
}

Reply refuse_definition(Execution& execution, std::string_view kind, std::string_view remedy) {
  execution.is_refused_for_memory = true;
  if (execution.budget != nullptr) execution.budget->stop(Limit::kMemory);
  const char* setting = execution.memory.request_bytes_max == 0 ? "maxmemory" : "memory-limit";
  return Reply::error(resp::ErrorCode::kOutOfMemory,
                      {std::string(kOutOfMemoryCause) + " No more " + std::string(kind) +
                       " fit. Make room with " + std::string(remedy) + ", or raise " + setting});
}

std::optional<std::string> why_tiering_must_stay(const Execution& execution) {
  const Tiering& tiering = execution.databases.tiering();
  const std::uint64_t covered = execution.databases.cold().covered_weight;
  if (covered == 0) return std::nullopt;
  if (tiering.members.empty()) return "the nodes have not reported their memory yet. Try again";
  const std::uint64_t footprint = footprint_of(execution) + covered;
  const auto member = tiering.find_member_without(footprint);
  if (!member) return std::nullopt;
  const std::string node = "node " + std::to_string(member->value());
  const std::optional<MemberRoom>& room = tiering.members.at(*member);
  if (!room) return node + " has not reported its memory yet. Start it, and try again";
  return "the data takes " + std::to_string(footprint) + " bytes, and the memory of " + node +
         " has room for " + std::to_string(room->memory_bytes) +
         ". Delete keys, or give the nodes more memory";
}

void follow_tiering_setting(Execution& execution) {
  const bool is_wanted = execution.request_limits.tiers_data;
  if (is_wanted || !why_tiering_must_stay(execution))
    set_tiering_without_rooms(execution.databases, is_wanted, execution.rules);
}

void set_tiering_without_rooms(Databases& databases, bool is_on, std::uint32_t rules) {
  databases.set_tiering({.is_on = is_on});
  if (!is_on || !has(rules, feature::kQuorumRoom)) return;
  Tiering tiering = databases.tiering();
  tiering.disk_floor = tiering.floor_for(databases.disk_bytes(rules));
  databases.set_tiering(std::move(tiering));
}

void keep_room_of_old_rules(Databases& databases, std::uint32_t old_rules, std::uint32_t rules) {
  Tiering tiering = databases.tiering();
  const std::uint64_t old_bytes = databases.disk_bytes(old_rules);
  if (!tiering.is_on || old_bytes == 0) return;
  __extension__ using Product = unsigned __int128;
  const Product scaled = Product{tiering.floor_for(old_bytes)} * databases.disk_bytes(rules);
  tiering.disk_floor = static_cast<std::uint64_t>(scaled / old_bytes) + 1;
  databases.set_tiering(std::move(tiering));
}

std::size_t compiler_bytes_max(const Execution* execution) {
  if (execution == nullptr || !has(execution->rules, feature::kStateMemory)) return SIZE_MAX;
  return execution->memory.limited(SIZE_MAX);
}

std::size_t evaluated_bytes_max(const Execution& execution) {
  return Scripts::evaluated_bytes_max(limits_state(execution) ? execution.memory.maxmemory : 0);
}

// The replies that sessions record may take half of the free memory. Free memory is estimated as
// `maxmemory` minus twice the data's footprint.
//
// The estimate avoids MemoryBudget::footprint_max, which depends on the heap of the node that
// received the write. Otherwise one full node would lower the limit for the whole cluster, and so
// end the sessions of other nodes' clients.
std::size_t recorded_bytes_max(const Execution& execution) {
  constexpr std::uint64_t kAlwaysBytes = 8 << 20;
  if (!limits_state(execution)) return SIZE_MAX;
  const std::uint64_t maxmemory = execution.memory.maxmemory;
  const std::uint64_t half = maxmemory / 2;
  return std::max({kAlwaysBytes, maxmemory / 8, half - std::min(half, footprint_of(execution))});
}

}  // namespace holdfast::kv
