#include "node/pops/waiting_pops.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "kv/store/holds.hpp"
#include "node/pops/settler.hpp"

namespace holdfast::node {

// The testimony about a node of another shard is in that shard, so all its elements count here.
health::WaitingPops find_waiting_pops(const Context& node, const frontend::Cluster& cluster) {
  const kv::StateMachine& machine = node.replica.machine();
  health::WaitingPops waiting;
  std::set<std::string> names;
  for (const auto& [process, holder] : machine.holds().holders()) {
    const NodeId id = node_in_shard(holder);
    const bool is_member = shard_of(holder) == shard_in_pops(node);
    if (is_member ? node.is_up(id) : cluster.shard_status(shard_of(holder)).up.contains(id))
      continue;
    const kv::Settlement heard{.note = machine.testimonies().note_of(process)};
    const auto may_return = [&](const kv::HeldElement& element) {
      return heard.fate_of(element.number, element.note) != kv::Settlement::Fate::kSent;
    };
    const std::uint64_t before = waiting.elements;
    machine.holds().for_each_key(process, [&](const kv::TakenElements& taken) {
      waiting.elements +=
          static_cast<std::uint64_t>(std::ranges::count_if(taken.elements, may_return));
    });
    if (waiting.elements > before) names.insert("node " + peer_name(is_member ? id : holder));
  }
  waiting.nodes = fmt::format("{}", fmt::join(names, " and "));
  return waiting;
}

}  // namespace holdfast::node
