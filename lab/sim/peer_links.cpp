#include "sim/peer_links.hpp"

#include <algorithm>
#include <vector>

namespace holdfast::sim {

namespace {

constexpr std::uint64_t kDial = std::uint64_t{22} << 56;  // an event, for Events::at()
constexpr Duration kRedialPauseMin = std::chrono::milliseconds(1);
constexpr Duration kRedialPauseMax = std::chrono::seconds(1);

node::Node* node_of(Process& process) {
  const bool answers = process.is_running() && process.health() == Health::kUp;
  return answers ? process.program()->node() : nullptr;
}

}  // namespace

void PeerLinks::connect_to(NodeId from, const std::map<NodeId, std::vector<Address>>& peers) {
  std::erase_if(links_, [&](const auto& link) {
    return link.first.first == from && !peers.contains(link.first.second);
  });
  for (const auto& [to, addresses] : peers) {
    const auto [link, is_new] = links_.try_emplace({from, to});
    if (!is_new && link->second.address == addresses.front()) continue;
    link->second = {.address = addresses.front(), .attempt = link->second.attempt};
    dial_later(link->first);
  }
}

bool PeerLinks::is_up(NodeId from, NodeId to) const {
  const auto link = links_.find({from, to});
  return link != links_.end() && link->second.is_up;
}

void PeerLinks::broken(NodeId a, NodeId b) {
  for (const Key& key : {Key{a, b}, Key{b, a}}) {
    const auto link = links_.find(key);
    if (link == links_.end()) continue;
    if (std::exchange(link->second.is_up, false)) link->second.pause = Duration();
    dial_later(key);
  }
}

void PeerLinks::ended(NodeId node) {
  std::erase_if(links_, [&](const auto& link) { return link.first.first == node; });
  for (auto& [key, link] : links_) {
    if (key.second != node) continue;
    link.is_up = false;
    dial_later(key);
  }
}

void PeerLinks::dial_later(Key key) {
  Link& link = links_.at(key);
  const std::uint64_t attempt = ++link.attempt;
  const std::uint64_t what = kDial | (key.first.value() << 8) | key.second.value();
  events_.after(link.pause + kRedialPauseMin, what, [this, key, attempt] {
    const auto found = links_.find(key);
    if (found != links_.end() && found->second.attempt == attempt) dial(key);
  });
  link.pause = std::clamp(2 * link.pause, kRedialPauseMin, kRedialPauseMax);
}

void PeerLinks::dial(Key key) {
  const auto [from, to] = key;
  const auto node = node_at(links_.at(key).address);
  const bool is_cut = network_.is_cut(from, to) || network_.is_cut(to, from);
  if (is_cut || node != node_in_shard(to) || !introduce(from, to)) return dial_later(key);
  // The hellos may have changed whom `from` connects to, so the link may be gone.
  const auto link = links_.find(key);
  if (link == links_.end()) return;
  link->second.is_up = true;
  link->second.pause = Duration();
  process_at_(from).link_was_reset(peer_id_(to));
}

// Lets the two nodes exchange their hellos. Returns whether both are up and accept each other.
bool PeerLinks::introduce(NodeId from, NodeId to) {
  Process& dialling = process_at_(from);
  Process& dialled = process_at_(to);
  if (node_of(dialling) == nullptr || node_of(dialled) == nullptr) return false;
  const wire::Hello hello = node_of(dialling)->hello_to(peer_id_(to));
  const auto objection = node_of(dialled)->objection_to(hello, nullptr);
  const wire::Hello answer = node_of(dialled)->hello_to(peer_id_(from));
  const auto objection_to_answer = node_of(dialling)->objection_to(answer, nullptr);
  if (objection || objection_to_answer) {
    counters_.add("peers: refused");
    // The nodes may have learned something, so each of them needs a turn.
    for (Process* process : {&dialled, &dialling}) process->input([](Program&) {});
    return false;
  }
  dialled.input([&](Program& program) { program.node()->peer_introduced(hello); });
  dialling.input([&](Program& program) { program.node()->peer_introduced(answer); });
  if (hello.cluster == 0 && !shard_of(from)) repeat_later(hello);
  return true;
}

// A server has several connections with each peer, so a hello may arrive after a newer one. This
// matters if its sender has begun a cluster meanwhile, and its receiver has none yet.
void PeerLinks::repeat_later(const wire::Hello& hello) {
  constexpr Duration kDelay = std::chrono::milliseconds(5);
  events_.after(kDelay, kDial, [this, hello] {
    const node::Node* sender = node_of(process_at_(hello.from));
    Process& receiver = process_at_(hello.to);
    if (!is_up(hello.from, hello.to) || sender == nullptr || node_of(receiver) == nullptr) return;
    const bool is_same_sender = sender->hello_to(hello.to).directory == hello.directory;
    if (!is_same_sender || node_of(receiver)->hello_to(hello.from).cluster != 0) return;
    counters_.add("peers: a hello arrived late");
    receiver.input([&](Program& program) { program.node()->peer_introduced(hello); });
  });
}

}  // namespace holdfast::sim
