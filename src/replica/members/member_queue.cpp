#include "replica/members/member_queue.hpp"

#include <algorithm>
#include <expected>
#include <ranges>

#include "base/patience.hpp"
#include "kv/core/common_replies.hpp"
#include "raft/hints.hpp"
#include "resp/errors.hpp"

namespace holdfast::replica {

namespace {

using Kind = MemberRequest::Kind;
using raft::Member;
using raft::Membership;

constexpr std::size_t kMembersMax = 64;  // each snapshot contains the list of members
constexpr Duration kJoinTimeout = std::chrono::seconds(10);

std::string name_of(NodeId node) {
  return "node " + std::to_string(node.value());
}

kv::Reply error(const std::string& text) {
  return kv::Reply::error("ERR " + text);
}

Member* find(Membership& membership, NodeId node) {
  const auto at = std::ranges::find(membership.members, node, &Member::id);
  return at == membership.members.end() ? nullptr : &*at;
}

bool is_voter(const Member* member) {
  return member != nullptr && member->votes && member->voted;
}

bool is_fulfilled(const MemberRequest& request, const Membership& membership) {
  const Member* member = membership.find(request.node);
  const bool is_at_address = member != nullptr && member->address == request.address;
  switch (request.kind) {
    case Kind::kAdd:
      return is_at_address && is_voter(member);
    case Kind::kPromote:
      return is_voter(member);
    case Kind::kAddLearner:
      return is_at_address && !member->votes && !member->joins;
    case Kind::kRemove:
      return member == nullptr;
    case Kind::kReplace:
      return is_at_address && is_voter(member) && !membership.contains(request.replaces);
    case Kind::kMove:
      return is_at_address;
    case Kind::kJoin:
      return is_at_address && member->directory == request.directory;
  }
  return false;
}

bool is_addition(const MemberRequest& request) {
  return request.kind == Kind::kAdd || request.kind == Kind::kAddLearner ||
         request.kind == Kind::kReplace;
}

// The membership records the id of each member's data folder. That of a new node is known as soon
// as the node has connected.
bool is_folder_unknown(const MemberRequest& request, const Membership& membership) {
  return is_addition(request) && request.directory == 0 && membership.cluster != 0;
}

std::optional<std::string> check_address(const MemberRequest& request,
                                         const Membership& membership) {
  for (const Member& member : membership.members) {
    if (member.address == request.address && member.id != request.node) {
      return request.address + " is the address of " + name_of(member.id);
    }
  }
  return std::nullopt;
}

std::expected<Membership, std::string> with_learner(Membership membership,
                                                    const MemberRequest& request) {
  const bool joins = request.kind != Kind::kAddLearner && !request.stays_learner;
  if (request.replaces == request.node) {
    return std::unexpected(name_of(request.node) + " can't replace itself");
  }
  if (auto objection = check_address(request, membership)) return std::unexpected(*objection);
  if (Member* member = find(membership, request.node)) {
    if (member->address != request.address) {
      return std::unexpected(name_of(request.node) + " is a member already, at " + member->address);
    }
    if (member->votes) {
      return std::unexpected(name_of(request.node) + " is a voter already");
    }
    member->joins = joins;
    member->replaces = request.replaces;
    return membership;
  }
  if (membership.members.size() >= kMembersMax) {
    return std::unexpected("a cluster has at most " + std::to_string(kMembersMax) + " members");
  }
  if (request.replaces && !membership.contains(request.replaces)) {
    return std::unexpected(name_of(request.replaces) + " is no member");
  }
  membership.members.push_back({.id = request.node,
                                .address = request.address,
                                .directory = request.directory,
                                .votes = false,
                                .voted = false,
                                .joins = joins,
                                .replaces = request.replaces});
  std::ranges::sort(membership.members, {}, &Member::id);
  return membership;
}

std::expected<Membership, std::string> without(Membership membership, NodeId node) {
  std::erase_if(membership.members, [node](const Member& member) { return member.id == node; });
  if (std::ranges::none_of(membership.members, &Member::votes)) {
    return std::unexpected("can't remove " + name_of(node) + ": it is the only voter");
  }
  return membership;
}

// Adds a node that has an empty data folder. If it is a voter with another folder, it first becomes
// a learner, and gets the new folder in the next step. It stays a member all the time, because the
// rules for log entries would be raised without it, although it may run an older version.
std::expected<Membership, std::string> with_joining_node(Membership membership,
                                                         const MemberRequest& request) {
  Member* member = find(membership, request.node);
  if (member == nullptr) return with_learner(std::move(membership), request);
  if (member->directory != request.directory) {
    if (auto objection = check_address(request, membership)) return std::unexpected(*objection);
    member->joins = !request.stays_learner;
    if (member->votes) {
      if (auto others = without(membership, request.node); !others) return others;
      member->votes = false;
      return membership;
    }
    member->directory = request.directory;
  }
  member->address = request.address;
  return membership;
}

// The membership that the leader must commit next for this request, or why the request is refused.
std::expected<Membership, std::string> target_of(const MemberRequest& request,
                                                 Membership membership) {
  Member* member = find(membership, request.node);
  switch (request.kind) {
    case Kind::kAdd:
    case Kind::kAddLearner:
    case Kind::kReplace:
      return with_learner(std::move(membership), request);
    case Kind::kJoin:
      return with_joining_node(std::move(membership), request);
    case Kind::kRemove:
      return without(std::move(membership), request.node);
    case Kind::kPromote:
      if (member == nullptr) return std::unexpected(name_of(request.node) + " is no member");
      member->joins = true;
      return membership;
    case Kind::kMove:
      if (member == nullptr) return std::unexpected(name_of(request.node) + " is no member");
      if (auto objection = check_address(request, membership)) {
        return std::unexpected(*objection +
                               ": move that node first, if necessary to an unused address");
      }
      member->address = request.address;
      return membership;
  }
  return std::unexpected("unknown request");
}

kv::Reply join_reply(const raft::Core& core) {
  return kv::Reply::array({kv::size_reply(core.term().value()), kv::size_reply(core.id().value()),
                           kv::size_reply(core.commit_index().value())});
}

kv::Reply leadership_lost(bool is_begun) {
  return is_begun
             ? kv::Reply::error(resp::ErrorCode::kUnknownOutcome,
                                {"this node is no longer the leader, and the change may or may not "
                                 "be made; RAFT MEMBERS shows the membership"})
             : kv::Reply::error(resp::ErrorCode::kNotLeader, {"RAFT STATUS shows which node is"});
}

kv::Reply loses_quorum(const Membership& target) {
  const auto voters = std::ranges::count_if(target.members, &Member::votes);
  return kv::Reply::error(resp::ErrorCode::kLosesQuorum, {std::to_string(voters)});
}

}  // namespace

void MemberQueue::add(Instant now, RequestKey key, MemberRequest request) {
  // A node joins as a learner, which takes no time unless another node with its id is running.
  const bool joins = request.kind == Kind::kJoin;
  const Duration timeout =
      joins ? std::min(config_.member_timeout, stretched(kJoinTimeout)) : config_.member_timeout;
  waiting_.push_back({.key = key, .request = std::move(request), .deadline = now + timeout});
}

void MemberQueue::step(Instant now, raft::Core& core) {
  rejoining_.clear();
  for (const Waiting& waiting : waiting_) {
    if (waiting.request.kind == Kind::kJoin) rejoining_.insert(waiting.request.node);
  }
  bool may_change = true;
  std::erase_if(waiting_, [&](Waiting& waiting) {
    auto reply = try_to_finish(now, core, waiting, may_change);
    if (reply && waiting.key.client != 0) completions_.push_back({waiting.key, std::move(*reply)});
    return reply.has_value();
  });
}

void MemberQueue::set_unfit(raft::Core& core, std::map<NodeId, std::string> learners) {
  if (learners == unfit_) return;
  unfit_ = std::move(learners);
  raft::Hints(core).keep_learners(unfit_ | std::views::keys | std::ranges::to<std::set>());
}

// If the membership is already as requested, this node must not confirm that before it has proved
// that it still leads, because a newer leader may have changed the membership. The proof is an
// empty entry of this term that is proposed after the request arrived, and committed.
bool MemberQueue::has_proved_leadership(raft::Core& core, Waiting& waiting) {
  if (waiting.is_begun) return true;
  if (waiting.proof.term != core.term()) {
    const auto index = core.propose(Payload());
    if (index) waiting.proof = {*index, core.term()};
  }
  return waiting.proof.index && waiting.proof.index <= core.commit_index();
}

std::optional<kv::Reply> MemberQueue::try_to_finish(Instant now, raft::Core& core, Waiting& waiting,
                                                    bool& may_change) {
  if (!core.is_leader()) return leadership_lost(waiting.is_begun);
  const Membership& membership = core.membership();
  const bool is_settled = !membership.is_joint() && core.membership_index() <= core.commit_index();
  if (is_settled && is_fulfilled(waiting.request, membership) &&
      has_proved_leadership(core, waiting)) {
    return waiting.request.kind == Kind::kJoin ? join_reply(core) : kv::Reply::ok();
  }
  // A node wants to join with the id of a member that is still running with its own data folder.
  const Member* member = membership.find(waiting.request.node);
  const bool is_id_in_use = waiting.request.kind == Kind::kJoin && member != nullptr &&
                            member->directory != waiting.request.directory &&
                            (member->id == core.id() || core.answers(now, member->id));
  if (now >= waiting.deadline) {
    return is_id_in_use ? error(name_of(member->id) + " is running at " + member->address +
                                ": give this node an id of its own")
                        : timeout_reply(core, waiting);
  }
  if (is_id_in_use) return std::nullopt;
  // A node that once joined as a learner asks for that again after it has lost its disk. If it was
  // promoted since, the cluster would silently have one voter less.
  if (member != nullptr && (member->votes || member->joins)) waiting.request.stays_learner = false;
  if (!is_settled || !may_change || waiting.proof.index) return std::nullopt;
  // A leader that is handing over can't propose the proof. Its successor will answer.
  if (is_fulfilled(waiting.request, membership)) return std::nullopt;
  if (waiting.is_begun && is_addition(waiting.request) &&
      !membership.contains(waiting.request.node)) {
    return error(name_of(waiting.request.node) + " was removed again before it became a voter");
  }
  const auto target = target_of(waiting.request, membership);
  if (!target) return error(target.error());
  if (*target == membership) {
    const auto unfit = unfit_.find(waiting.request.node);
    if (unfit == unfit_.end() || unfit->second.empty()) return std::nullopt;  // it is catching up
    return error(name_of(unfit->first) + " stays a learner, because " + unfit->second +
                 ". It becomes a voter by itself when the data fits");
  }
  if (member == nullptr && is_folder_unknown(waiting.request, membership)) return std::nullopt;
  // A voter that wants to join again has lost its data, even if it has answered a moment ago. If
  // the remaining voters needed it, they could never commit an entry again.
  const auto has_data = [&](NodeId node) { return !rejoining_.contains(node); };
  if (waiting.request.kind == Kind::kRemove && !target->has_quorum(has_data)) return std::nullopt;
  const auto changed = core.change_membership(now, *target);
  if (changed) waiting.is_begun = true;
  may_change = false;
  if (changed || changed.error() != raft::Refusal::kLosesQuorum) return std::nullopt;
  if (waiting.request.kind != Kind::kJoin) return loses_quorum(*target);
  return kv::Reply::error(resp::ErrorCode::kTryAgain,
                          {"no majority answers among the other voters"});
}

kv::Reply MemberQueue::timeout_reply(const raft::Core& core, const Waiting& waiting) const {
  const Member* member = core.membership().find(waiting.request.node);
  if (member == nullptr && is_folder_unknown(waiting.request, core.membership())) {
    return error(name_of(waiting.request.node) +
                 " has not connected to this node, so it was not added: start it with --join");
  }
  if (member == nullptr || !member->joins) {
    return kv::Reply::error(
        resp::ErrorCode::kUnknownOutcome,
        {"the change is not committed yet, but may still be; RAFT MEMBERS shows the "
         "membership"});
  }
  const auto matches = core.matches();
  const auto match = matches.find(member->id);
  const std::uint64_t has = match == matches.end() ? 0 : match->second.value();
  return kv::Reply::error(
      resp::ErrorCode::kStillLearner,
      {name_of(member->id), std::to_string(has) + " of " +
                                std::to_string(core.log().last_index().value()) +
                                " entries; it becomes a voter by itself when it has caught up"});
}

void MemberQueue::forget_client(std::uint64_t client) {
  for (Waiting& waiting : waiting_) {
    if (waiting.key.client == client) waiting.key.client = 0;
  }
}

void MemberQueue::node_connected(NodeId node, std::uint64_t directory) {
  for (Waiting& waiting : waiting_) {
    const bool awaits_it = waiting.request.node == node && waiting.request.directory == 0;
    if (awaits_it) waiting.request.directory = directory;
  }
}

Instant MemberQueue::next_deadline() const {
  Instant first = Instant::max();
  for (const Waiting& waiting : waiting_) first = std::min(first, waiting.deadline);
  return first;
}

}  // namespace holdfast::replica
