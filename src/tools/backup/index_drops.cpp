#include "tools/backup/index_drops.hpp"

#include "kv/index/index_commands.hpp"

namespace holdfast::tools {

Moment IndexDrops::add(const kv::Call& call, Moment entry) {
  // FT.DROPINDEX with DD deletes documents in batches. Two batches that are further apart than this
  // count as parts of different FT.DROPINDEX commands.
  constexpr std::uint64_t kStepsApartMaxMs = 600'000;
  if (!call.is_valid()) return entry;
  const bool is_last = call.row->name == kv::kDropIndexRight.name;
  if (!is_last && call.row->name != kv::kDeleteIndexed) return entry;

  const auto [place, is_new] = unfinished_.try_emplace({call.database, std::string(call.args[1])});
  Drop& drop = place->second;
  if (is_new || drop.last_ms + kStepsApartMaxMs < entry.unix_ms) drop.first = entry;
  drop.last_ms = entry.unix_ms;
  const Moment first = drop.first;
  if (is_last) unfinished_.erase(place);
  return first;
}

}  // namespace holdfast::tools
