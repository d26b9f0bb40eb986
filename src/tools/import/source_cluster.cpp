#include "tools/import/source_cluster.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <optional>

#include "tools/import/redis_text.hpp"

namespace holdfast::tools::importing {
namespace {

constexpr Duration kClusterNodeTime = std::chrono::seconds(3);

// Parses a node in CLUSTER SLOTS: host, port, id, and since Redis 7 a map of other names. The host
// is "?" or empty if the node has no endpoint of the preferred type.
std::optional<SourceCluster::Node> cluster_node_in(const resp::Value& item, const Link& asked) {
  const auto& parts = items_in(item);
  if (parts.size() < 2) return std::nullopt;
  const Fields names = parts.size() > 3 ? Fields::of_pairs(parts[3]) : Fields();
  std::string host = text_in(parts[0]);
  if (host.empty() || host == "?") host = names.text("ip");
  if (host.empty()) host = asked.address().host;
  return SourceCluster::Node{{host, static_cast<std::uint16_t>(number_in(parts[1]).value_or(0))},
                             names.text("hostname"),
                             parts.size() > 2 ? Words{text_in(parts[2])} : Words()};
}

// Returns the lines of CLUSTER NODES in which the node describes itself.
Words own_lines_in(const resp::Value& reply) {
  Words lines;
  for (TextLine& line : text_lines(text_in(reply))) {
    if (line.text.contains(" myself,")) lines.push_back(std::move(line.text));
  }
  return lines;
}

Words ask_for_own_ids(Link& node) {
  Words ids = own_lines_in(node.demand({"CLUSTER", "NODES"}, kClusterNodeTime));
  for (std::string& id : ids) id.resize(id.find(' '));
  return ids;
}

bool has_ids_of(const Words& ids, const SourceCluster::Node& node) {
  return std::ranges::all_of(node.ids,
                             [&](const auto& id) { return std::ranges::count(ids, id) > 0; });
}

}  // namespace

bool has_all_slots(Link& node) {
  const Words lines = own_lines_in(node.call({"CLUSTER", "NODES"}));
  return lines.size() == 1 && lines[0].ends_with(" 0-16383");
}

SourceCluster::SourceCluster(SourceRoutes routes, Link& named)
    : routes_(std::move(routes)),
      named_ids_(ask_for_own_ids(named)),
      nodes_{Node{named.address()}} {}

// Returns the addresses to try for `node`, in order. A container often announces an internal
// address, so the host that the user gave is tried too. With several masters, the announced address
// is tried before the user's, which may lead to a different master each time.
std::vector<Address> SourceCluster::addresses_of(const Node& node) const {
  const Address& named = routes_.named().address;
  if (node.ids.empty() && node.announced == named) return {named};
  const Address mapped = routes_.mapped(node.announced);
  if (node.ids.empty() || mapped != node.announced) return {mapped};
  std::vector<Address> all;
  const auto add = [&](const Address& address) {
    if (!address.host.empty() && std::ranges::count(all, address) == 0) all.push_back(address);
  };
  const bool is_named = has_ids_of(named_ids_, node);
  if (const auto last = reached_.find(mapped.to_string()); last != reached_.end())
    add(last->second);
  if (is_named && has_one_master_) add(named);
  add(node.announced);
  add({node.hostname, node.announced.port});
  const Address beside_named{named.host, node.announced.port};
  if (is_named) {
    add(named);
  } else if (std::ranges::count(nodes_, beside_named, &Node::announced) == 0) {
    add(beside_named);
  }
  return all;
}

Link SourceCluster::open(Environment& environment, const Node& node) {
  std::exception_ptr failure;
  for (const Address& address : addresses_of(node)) {
    try {
      Link link = routes_.open(environment, {address, routes_.named().access}, kClusterNodeTime,
                               {node.announced.host, node.hostname});
      if (!node.ids.empty() && !has_ids_of(ask_for_own_ids(link), node)) {
        throw LinkLost(fmt::format("{} is another node than the one that announces {}", link.name(),
                                   node.announced.to_string()));
      }
      reached_[node.announced.to_string()] = address;
      return link;
    } catch (const Failure&) {
      environment.stop_if_interrupted();
      if (!failure) failure = std::current_exception();
    }
  }
  std::rethrow_exception(failure);
}

// Adds or updates a node. The entry for the address that the user gave is never tied to a node id,
// because a different node may answer there each time.
void SourceCluster::remember(const Node& node) {
  const auto known = std::ranges::find(nodes_, node.announced, &Node::announced);
  if (known == nodes_.end()) {
    nodes_.push_back(node);
  } else if (!known->ids.empty()) {
    *known = node;
  }
}

// If some slots have no master, this throws LinkLost, so that the caller retries. That state occurs
// briefly in a failover, when a node has learned of the old master's demotion but not of the new
// master.
const SourceCluster::Master& SourceCluster::Layout::master_of(const SlotSet& slots) const {
  const auto found = std::ranges::find(masters, slots, &Master::slots);
  if (found != masters.end()) return *found;
  if (!unserved.empty()) throw LinkLost("no master of the source has the slots " + unserved.text());
  throw MustStartOver(fmt::format(
      "the source has moved slots: no master has exactly {} any more. An import can't follow that",
      slots.text()));
}

// Returns the masters as this node sees them. Each row of CLUSTER SLOTS has the first slot, the
// last slot, the master, and its replicas.
SourceCluster::Layout SourceCluster::ask_node(Link& node) {
  const Fields about = Fields::of_info(node.demand({"CLUSTER", "INFO"}, kClusterNodeTime));
  const resp::Value rows = node.demand({"CLUSTER", "SLOTS"}, kClusterNodeTime);
  Layout layout{{}, SlotSet(SlotSpan()), about.text("cluster_state") == "ok"};
  for (const resp::Value& row : items_in(rows)) {
    const auto& items = items_in(row);
    const auto owner = items.size() < 3 ? std::nullopt : cluster_node_in(items[2], node);
    const std::uint64_t first = owner ? number_in(items[0]).value_or(kSlotCount) : kSlotCount;
    const std::uint64_t last = owner ? number_in(items[1]).value_or(kSlotCount) : kSlotCount;
    if (!owner || first > last || last >= kSlotCount)
      throw Failure(node.name() + " has sent a malformed reply to CLUSTER SLOTS");
    const SlotSpan span{static_cast<std::uint16_t>(first), static_cast<std::uint16_t>(last)};
    auto master = std::ranges::find(layout.masters, owner->announced,
                                    [](const Master& one) { return one.node.announced; });
    if (master == layout.masters.end()) master = layout.masters.insert(master, {*owner, {}});
    if (!has_ids_of(master->node.ids, *owner)) master->node.ids.push_back(owner->ids.front());
    master->slots.add(span);
    layout.unserved.remove(span);
    for (const resp::Value& item : std::span(items).subspan(2)) {
      if (const auto other = cluster_node_in(item, node)) remember(*other);
    }
  }
  std::ranges::sort(layout.masters, {},
                    [](const Master& master) { return master.slots.spans().front().first; });
  has_one_master_ = layout.masters.size() == 1;
  return layout;
}

// Asks the source's nodes in turn, and prefers one that reports cluster_state:ok. A node that
// reports its Redis Cluster as down may be partitioned, and may still list an old master.
SourceCluster::Layout SourceCluster::ask(Environment& environment) {
  std::optional<Layout> doubtful;
  std::exception_ptr failure;
  for (std::size_t at = 0; at < nodes_.size(); ++at) {
    try {
      Link node = open(environment, nodes_[at]);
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

// CLUSTER NODES shows the asked node's own unfinished slot migrations, as [SLOT->-TARGET] or
// [SLOT-<-SOURCE].
void SourceCluster::require_settled(Link& master, const SlotSet& slots) {
  const std::string nodes = text_in(master.demand({"CLUSTER", "NODES"}, kClusterNodeTime));
  if (const std::size_t mark = std::min(nodes.find("->-"), nodes.find("-<-"));
      mark != std::string::npos) {
    const std::size_t begin = nodes.rfind('[', mark) + 1;
    throw MustStartOver(fmt::format(
        "the source is moving slot {} from or to {}. Finish that move, and move no slots until the "
        "import has ended",
        nodes.substr(begin, mark - begin), master.name()));
  }
  ask_node(master).master_of(slots);
}

}  // namespace holdfast::tools::importing
