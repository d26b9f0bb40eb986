#include "tools/import/source_cluster.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <optional>

namespace holdfast::tools::importing {
namespace {

constexpr Duration kClusterNodeTime = std::chrono::seconds(3);

// An item of CLUSTER SLOTS begins with the host and the port. An empty host is that of the node
// that was asked.
std::optional<Address> address_of_cluster_node(const resp::Value& item, const Link& asked) {
  const auto& parts = items_in(item);
  if (parts.size() < 2) return std::nullopt;
  const std::string host = text_in(parts[0]);
  return Address{host.empty() ? asked.address().host : host,
                 static_cast<std::uint16_t>(number_in(parts[1]).value_or(0))};
}

}  // namespace

// During a failover, a node may hear that the old master has resigned before it hears of the new.
const SourceCluster::Master& SourceCluster::Layout::master_of(const SlotSet& slots) const {
  const auto found = std::ranges::find(masters, slots, &Master::slots);
  if (found != masters.end()) return *found;
  if (!unserved.empty()) throw LinkLost("no master of the source has the slots " + unserved.text());
  throw MustStartOver(fmt::format(
      "the source has moved slots: no master has exactly {} any more. An import can't follow that",
      slots.text()));
}

// Each row has the first slot, the last slot, the master, and its replicas.
SourceCluster::Layout SourceCluster::ask_node(Link& node) {
  const Fields about = Fields::of_info(node.demand({"CLUSTER", "INFO"}, kClusterNodeTime));
  const resp::Value rows = node.demand({"CLUSTER", "SLOTS"}, kClusterNodeTime);
  Layout layout{{}, SlotSet(SlotSpan()), about.text("cluster_state") == "ok"};
  for (const resp::Value& row : items_in(rows)) {
    const auto& items = items_in(row);
    const auto address = items.size() < 3 ? std::nullopt : address_of_cluster_node(items[2], node);
    const std::uint64_t first = address ? number_in(items[0]).value_or(kSlotCount) : kSlotCount;
    const std::uint64_t last = address ? number_in(items[1]).value_or(kSlotCount) : kSlotCount;
    if (!address || first > last || last >= kSlotCount)
      throw Failure(node.name() + " has sent a malformed reply to CLUSTER SLOTS");
    const SlotSpan span{static_cast<std::uint16_t>(first), static_cast<std::uint16_t>(last)};
    auto master = std::ranges::find(layout.masters, *address, &Master::address);
    if (master == layout.masters.end()) master = layout.masters.insert(master, {*address, {}});
    master->slots.add(span);
    layout.unserved.remove(span);
    for (const resp::Value& item : std::span(items).subspan(2)) {
      const auto other = address_of_cluster_node(item, node);
      if (other && std::ranges::count(nodes_, *other, &Server::address) == 0)
        nodes_.push_back({*other, nodes_.front().access});
    }
  }
  std::ranges::sort(layout.masters, {},
                    [](const Master& master) { return master.slots.spans().front().first; });
  return layout;
}

// A node that is cut off still names the old master. It also calls the cluster down, so then the
// others are asked.
SourceCluster::Layout SourceCluster::ask(Environment& environment) {
  std::optional<Layout> doubtful;
  std::exception_ptr failure;
  for (std::size_t at = 0; at < nodes_.size(); ++at) {
    try {
      Link node(environment, nodes_[at], kClusterNodeTime);
      Layout layout = ask_node(node);
      if (layout.is_up) {
        std::ranges::rotate(nodes_, nodes_.begin() + static_cast<std::ptrdiff_t>(at));
        return layout;
      }
      if (!doubtful && !layout.masters.empty()) doubtful = std::move(layout);
    } catch (const Failure&) {
      environment.stop_if_interrupted();
      if (!failure) failure = std::current_exception();
    }
  }
  if (doubtful) return *doubtful;
  if (failure) std::rethrow_exception(failure);
  throw LinkLost("no master of the source has any slots");
}

// A node shows only its own open moves, as [SLOT->-TARGET] or [SLOT-<-SOURCE].
void SourceCluster::require_settled(Link& master, const SlotSet& slots) {
  const std::string nodes = text_in(master.demand({"CLUSTER", "NODES"}));
  if (const std::size_t mark = std::min(nodes.find("->-"), nodes.find("-<-"));
      mark != std::string::npos) {
    const std::size_t begin = nodes.rfind('[', mark) + 1;
    throw Failure(fmt::format(
        "the source is moving slot {} from or to {}. Finish that move, and move no slots until the "
        "import has ended",
        nodes.substr(begin, mark - begin), master.name()));
  }
  ask_node(master).master_of(slots);
}

}  // namespace holdfast::tools::importing
