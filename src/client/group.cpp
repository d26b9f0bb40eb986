#include "client/group.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace holdfast::client {

Group::Group(const std::vector<Address>& given, GroupOptions options)
    : options_(options), prng_(options.seed), pause_(options.pause_min) {
  CHECK(!given.empty());
  for (const Address& address : given) find_or_add(address, Node::Origin::kGiven);
  if (options.begins_anywhere) target_ = prng_.below(nodes_.size());
}

std::size_t Group::find_or_add(const Address& address, Node::Origin origin) {
  const auto at =
      static_cast<std::size_t>(std::ranges::find(nodes_, address, &Node::address) - nodes_.begin());
  if (at == nodes_.size()) nodes_.push_back({.address = address, .origin = origin});
  return at;
}

template <class Condition>
void Group::forget(Condition is_obsolete) {
  const Address kept = target();
  std::erase_if(nodes_,
                [&](const Node& node) { return is_obsolete(node) && node.address != kept; });
  target_ = find_or_add(kept, Node::Origin::kRedirect);
}

Group::Verdict Group::admit(const Address& address, std::uint64_t cluster) {
  Node& node = nodes_[find_or_add(address, Node::Origin::kRedirect)];
  const bool is_named = node.origin == Node::Origin::kGiven;
  if (cluster_ == 0 && !is_named) return node.verdict.emplace(Verdict::kUnproven);
  if (cluster == 0) return node.verdict.emplace(Verdict::kUnborn);
  if (cluster_ == 0) cluster_ = cluster;
  if (cluster == cluster_) foreign_rounds_ = 0;
  if (cluster != cluster_ && is_named) foreign_cluster_ = cluster;
  const bool is_member = cluster == cluster_;
  return node.verdict.emplace(is_member ? Verdict::kMember : Verdict::kForeign);
}

std::string Group::describe(Verdict verdict) {
  switch (verdict) {
    case Verdict::kUnborn:
      return "it belongs to no cluster yet";
    case Verdict::kForeign:
      return "it belongs to another cluster";
    case Verdict::kUnproven:
      return "it can't show that it belongs to the same cluster";
    case Verdict::kMember:
      break;
  }
  return "it is a member";
}

void Group::learn_status(const Address& address, const NodeStatus& status) {
  nodes_[find_or_add(address, Node::Origin::kRedirect)].id = status.number("id");
  learn_member(status.number("leader"), status.text("leader_address"));
}

void Group::learn_members(std::span<const NodeStatus> members) {
  forget([&](const Node& node) {
    return node.origin == Node::Origin::kMember &&
           std::ranges::none_of(members, [&](const NodeStatus& member) {
             const std::string advertised = member.text("client_address");
             return member.number("id") == node.id &&
                    (advertised.empty() || Address::parse(advertised) == node.address);
           });
  });
  for (const NodeStatus& member : members) {
    learn_member(member.number("id"), member.text("client_address"));
  }
}

void Group::learn_member(std::uint64_t id, std::string_view advertised) {
  const auto address = Address::parse(advertised);
  if (!address) return;
  Node& node = nodes_[find_or_add(*address, Node::Origin::kMember)];
  if (node.origin == Node::Origin::kRedirect) node.origin = Node::Origin::kMember;
  if (node.id == 0 || node.origin == Node::Origin::kMember) node.id = id;
}

void Group::consider_those_of(const Group& other) {
  for (const Node& node : other.nodes_) {
    if (node.origin == Node::Origin::kGiven || node.origin == Node::Origin::kStore)
      consider(node.address);
  }
}

std::vector<Address> Group::addresses() const {
  std::vector<Address> all;
  for (const Node& node : nodes_) {
    if (node.origin != Node::Origin::kStore || node.id != 0) all.push_back(node.address);
  }
  return all;
}

bool Group::is_known(const Address& address) const {
  return std::ranges::count(nodes_, address, &Node::address) > 0;
}

bool Group::is_given(const Address& address) const {
  const auto node = std::ranges::find(nodes_, address, &Node::address);
  return node != nodes_.end() && node->origin == Node::Origin::kGiven;
}

std::optional<Address> Group::address_of(std::uint64_t id) const {
  auto node = std::ranges::find_if(nodes_, [id](const Node& other) {
    return other.id == id && other.origin == Node::Origin::kStore;
  });
  if (node == nodes_.end()) node = std::ranges::find(nodes_, id, &Node::id);
  return id == 0 || node == nodes_.end() ? std::nullopt : std::optional(node->address);
}

bool Group::accepts(Choice choice, const NodeStatus& status) {
  if (choice == Choice::kAny || status.leads() != (choice == Choice::kFollowerFirst)) return true;
  const std::uint64_t leader = choice == Choice::kFollowerFirst ? 0 : status.number("leader");
  const auto hinted = std::ranges::find_if(nodes_, [&](const Node& node) {
    return leader != 0 && node.id == leader && node.turn == Node::Turn::kDue &&
           node.address != target();
  });
  Node& node = nodes_[target_];
  if (choice != Choice::kLeader && node.turn == Node::Turn::kPutOff) return true;
  if (hinted != nodes_.end()) {
    node.turn = choice == Choice::kLeader ? Node::Turn::kFailed : Node::Turn::kPutOff;
    node.reason = "not the leader";
    target_ = static_cast<std::size_t>(hinted - nodes_.begin());
    return false;
  }
  if (choice == Choice::kLeader) return false;
  // This client can't reach the leader. Use the follower, which forwards requests to the leader.
  if (leader != 0) return true;
  node.turn = Node::Turn::kPutOff;
  return !move_on(Node::Turn::kDue);
}

bool Group::follow_redirect(const Address& address) {
  if (++redirects_ > nodes_.size()) return false;
  target_ = find_or_add(address, Node::Origin::kRedirect);
  return true;
}

bool Group::move_on(Node::Turn turn) {
  for (std::size_t ahead = 1; ahead <= nodes_.size(); ++ahead) {
    const std::size_t at = (target_ + ahead) % nodes_.size();
    if (nodes_[at].turn != turn || nodes_[at].origin == Node::Origin::kRedirect) continue;
    target_ = at;
    return true;
  }
  return false;
}

std::optional<Duration> Group::failed(const std::string& reason) {
  nodes_[target_].turn = Node::Turn::kFailed;
  nodes_[target_].reason = reason;
  if (move_on(Node::Turn::kDue) || move_on(Node::Turn::kPutOff)) return std::nullopt;
  end_round();
  const auto spread = static_cast<std::uint64_t>(pause_.count());
  const Duration pause = pause_ / 2 + Duration(static_cast<std::int64_t>(prng_.below(spread + 1)));
  pause_ = std::min(pause_ * 2, options_.pause_max);
  return pause;
}

// Ends a round in which all nodes failed. Decides whether our cluster was replaced by a restored
// cluster, which has a new id.
//
// If a foreign cluster answers at a majority of the user's addresses, a restore is assumed at once.
// If it answers at only a minority, our cluster may just be down, and an address was reused. Then a
// restore is assumed only after kRoundsOfAnOutage such rounds in a row.
void Group::end_round() {
  constexpr std::size_t kRoundsOfAnOutage = 40;
  const auto given = std::ranges::count(nodes_, Node::Origin::kGiven, &Node::origin);
  const auto taken = std::ranges::count_if(nodes_, [](const Node& node) {
    return node.origin == Node::Origin::kGiven && node.verdict == Verdict::kForeign;
  });
  const bool has_member = std::ranges::any_of(
      nodes_, [](const Node& node) { return node.verdict == Verdict::kMember; });
  foreign_rounds_ = has_member || taken == 0 ? 0 : foreign_rounds_ + 1;
  is_gone_ = !has_member && 2 * taken > given;
  if (options_.follows_restore && (is_gone_ || foreign_rounds_ >= kRoundsOfAnOutage)) cluster_ = 0;
  for (Node& node : nodes_) {
    node.turn = Node::Turn::kDue;
    node.verdict.reset();
  }
  move_on(Node::Turn::kDue);
  forget([](const Node& node) { return node.origin == Node::Origin::kRedirect; });
}

std::string Group::reasons() const {
  std::string text;
  for (const Node& node : nodes_) {
    if (node.reason.empty() || (node.origin == Node::Origin::kStore && node.id == 0)) continue;
    text += (text.empty() ? "" : "; ") + node.address.to_string() + ": " + node.reason;
  }
  return text;
}

void Group::begin_request() {
  for (Node& node : nodes_) {
    node.turn = Node::Turn::kDue;
    node.reason.clear();
  }
  is_gone_ = false;
  redirects_ = open_attempts_ = 0;
  pause_ = options_.pause_min;
}

void Group::answered(const resp::ErrorRow& error) {
  if (error.executed == resp::ErrorRow::Executed::kNo) --open_attempts_;
}

}  // namespace holdfast::client
