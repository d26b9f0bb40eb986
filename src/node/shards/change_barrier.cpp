#include "node/shards/change_barrier.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "base/patience.hpp"

namespace holdfast::node {

namespace {

constexpr std::string_view kCatchUp = "|catchup";
// The client id of this class's reads. Neither a connection nor OwnWrites has this number.
constexpr std::uint64_t kCatchUpClient = UINT64_MAX - 1;
// A peer that works sends at least two reports in this time.
constexpr Duration kCatchUpSilenceMax = std::chrono::seconds(1);
constexpr Duration kCatchUpPatience = std::chrono::seconds(2);

}  // namespace

ChangeBarrier::ChangeBarrier(Context& node, Clients& clients, Questions& questions,
                             const ShardLinks& links)
    : node_(node), clients_(clients), questions_(questions), links_(links) {
  questions.answer_with(kCatchUp,
                        [this](NodeId /*from*/, kv::Args words, const Questions::Respond& respond) {
                          catch_up(words, respond);
                        });
}

void ChangeBarrier::take_completions(std::span<replica::Completion> completions) {
  if (changes_.empty() && rounds_.empty()) return;
  for (replica::Completion& completion : completions) {
    if (completion.key.client == kCatchUpClient) {
      --rounds_.at(completion.key.request).awaited;
      node_.has_work = true;
    } else if (changes_.erase(completion.key) > 0 && !completion.reply.is_error()) {
      hold(completion);
    }
  }
}

// This node has applied the change, or it would not have the reply.
void ChangeBarrier::hold(replica::Completion& completion) {
  std::vector<NodeId> peers = other_members();
  std::ranges::copy(links_.nodes_up(ShardId()), std::back_inserter(peers));
  if (peers.empty()) return;
  Round& round = rounds_[++last_round_];
  round.finish = [this, held = std::exchange(completion, {{}, kv::Reply::null()})]() mutable {
    clients_.complete(node_.now(), std::move(held));
  };
  ask(peers, std::array{kCatchUp}, round);
}

// A relayed question is not relayed again, even if the leader has changed meanwhile.
void ChangeBarrier::catch_up(kv::Args question, const Questions::Respond& respond) {
  constexpr std::array<std::string_view, 1> kAnyRead{"dbsize"};
  constexpr std::array<std::string_view, 2> kRelayed{kCatchUp, "relayed"};
  if (!node_.can_serve(node_.options.id)) return respond(kv::Reply::null());
  Round& round = rounds_[++last_round_];
  round = {.finish = [respond] { respond(kv::Reply::ok()); }, .awaited = 1};
  node_.replica.submit_read(node_.submission_time(), {kCatchUpClient, last_round_},
                            kv::parse_call(kAnyRead));
  node_.has_work = true;
  if (node_.raft().is_leader() && question.size() == 1) ask(other_members(), kRelayed, round);
}

std::vector<NodeId> ChangeBarrier::other_members() const {
  std::vector<NodeId> peers;
  for (const raft::Member& member : node_.raft().membership().members) {
    if (member.id != node_.options.id && node_.is_up(member.id)) peers.push_back(member.id);
  }
  return peers;
}

void ChangeBarrier::ask(const std::vector<NodeId>& peers, kv::Args question, Round& round) {
  round.awaited += peers.size();
  for (const NodeId peer : peers) {
    questions_.ask(
        peer, Questions::Kind::kForNode, question, stretched(kCatchUpPatience),
        [&round](const std::optional<AnswerMessage>& /*answer*/) { --round.awaited; },
        stretched(kCatchUpSilenceMax));
  }
  node_.has_work = true;
}

void ChangeBarrier::forget_client(std::uint64_t client) {
  changes_.erase(changes_.lower_bound({client, 0}), changes_.upper_bound({client, UINT64_MAX}));
}

void ChangeBarrier::end_turn() {
  for (auto at = rounds_.begin(); at != rounds_.end();) {
    const auto round = at++;
    if (round->second.awaited == 0) rounds_.extract(round).mapped().finish();
  }
}

}  // namespace holdfast::node
