#include "node/clients/role_news.hpp"

#include <algorithm>
#include <utility>

#include "frontend/core/cluster_view.hpp"

namespace holdfast::node {

namespace {

constexpr std::string_view kMasterChangedChannel = "__Booksleeve_MasterChanged";
constexpr Duration kTimeToAskForRole = std::chrono::milliseconds(500);

}  // namespace

// Makes clients ask for this node's role again when the node is elected, or is no longer cut off.
// While it was cut off, it reported itself as a replica at all ports.
void RoleNews::end_turn(Instant now) {
  const frontend::Cluster& cluster = clients_.services().cluster;
  const bool leads = cluster.leader() == clients_.settings().node;
  const bool is_cut_off = cluster.link() == frontend::Link::kCutOff;
  const bool is_elected = !std::exchange(leads_, leads) && leads;
  const bool is_back = std::exchange(is_cut_off_, is_cut_off) && !is_cut_off;
  if (is_elected || is_back) {
    publish(now);
    closes_at_ = now + kTimeToAskForRole;
  } else if (now >= closes_at_) {
    closes_at_ = close_misled() ? Instant::max() : now + kTimeToAskForRole;
  }
}

// Sends a message to the subscribers of kMasterChangedChannel. Clients of PSUBSCRIBE don't get it.
// The text is "*", so that the message names no particular node.
void RoleNews::publish(Instant now) {
  const auto& channels =
      clients_.services().shared.subscriptions.topics(frontend::Subscriptions::Kind::kChannel);
  const auto topic = channels.find(kMasterChangedChannel);
  if (topic == channels.end()) return;
  clients_.publish(now, {.channel = topic->first, .text = "*"}, &topic->second.clients);
}

bool RoleNews::close_misled() {
  const frontend::Settings& settings = clients_.settings();
  std::vector<std::uint64_t> misled;
  clients_.for_each([&](const frontend::ClientState& client, const frontend::ConnectionLoad& load) {
    // Leave a RESP2 subscriber open. It can't send writes, and closing it would lose messages.
    const bool only_listens = client.protocol == resp::Protocol::kResp2 &&
                              load.subscriptions != frontend::Subscriptions::Counts();
    if (client.was_told_replica && !only_listens &&
        client.library() == frontend::Library::kStackExchange &&
        frontend::master_of(client, clients_.services(), settings) == settings.node) {
      misled.push_back(client.id);
    }
  });
  std::ranges::sort(misled);  // a simulation must not depend on the order of the table
  bool has_closed_all = true;
  for (const std::uint64_t id : misled) has_closed_all &= clients_.drain_at_rest(id);
  return has_closed_all;
}

}  // namespace holdfast::node
