#include "node/exchange/tiering_gate.hpp"

#include <utility>

#include "health/rooms.hpp"
#include "node/exchange/drift.hpp"

namespace holdfast::node {
namespace {

constexpr Duration kTieringGatePause = std::chrono::milliseconds(250);

}  // namespace

bool TieringGate::update(Instant now) {
  if (node_.options.data_tiering != "yes") {
    state_ = State::kWithoutSetting;
    node_.tiering_obstacle.reset();
    return false;
  }
  if (state_ == State::kOpen) return false;
  if (state_ == State::kWithoutSetting) {
    state_ = State::kUndecided;
    judge_at_ = now;
    node_.tiering_obstacle.emplace();
  }
  const State verdict = is_harmless() ? State::kOpen : judge(now);
  if (verdict == State::kOpen) node_.tiering_obstacle.reset();
  return std::exchange(state_, verdict) != verdict;
}

// A node that has cooled values while it loaded its data can't do without tiering.
bool TieringGate::is_harmless() const {
  const Options& options = node_.options;
  const kv::StateMachine& machine = node_.replica.machine();
  if (options.cools_eagerly() || machine.request_limits().tiers_data) return true;
  if (machine.cold_totals().keys > 0) return true;
  if (machine.key_count() > 0 || machine.shards().has_several()) return false;
  const bool begins_alone = options.cluster.size() <= 1 && options.join.empty() &&
                            node_.raft().log().last_index() <= Index(1);
  return begins_alone || node_.replica.is_current();
}

// Reports are always missing after a start. That must not withdraw a setting that the log has
// already, because declaring it anew would overrule an earlier CONFIG SET.
TieringGate::State TieringGate::judge(Instant now) {
  if (!node_.replica.is_current() || now < judge_at_) return state_;
  judge_at_ = now + kTieringGatePause;
  auto obstacle = health::obstacle_to_tiering(view_());
  if (!obstacle) return State::kOpen;
  const kv::Declarations& declared = node_.replica.machine().declarations();
  const auto lines = declared.values_of(kv::kTieringSetting);
  const auto line = lines.find(node_.options.id);
  if (!obstacle->is_certain && line != lines.end() && line->second == "yes") return State::kOpen;
  const bool is_worth_saying = obstacle->is_certain || now >= node_.started + kTimeToFindLeader;
  node_.tiering_obstacle = is_worth_saying ? std::move(obstacle->text) : std::string();
  return State::kClosed;
}

}  // namespace holdfast::node
