#include "node/exchange/tiering_gate.hpp"

#include <algorithm>
#include <ranges>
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

// A node that has cooled values while it loaded its data can't do without tiering. And a setting
// that the log has already must not be withdrawn, because declaring it anew would overrule an
// earlier CONFIG SET. A node with an empty folder can't know that yet, unless it waits to be added.
bool TieringGate::is_harmless() const {
  const Options& options = node_.options;
  const kv::StateMachine& machine = node_.replica.machine();
  if (options.cools_eagerly() || machine.request_limits().tiers_data) return true;
  if (machine.cold_totals().keys > 0) return true;
  const auto declared = machine.declarations().values_of(kv::kTieringSetting);
  if (std::ranges::contains(declared | std::views::values, "yes")) return true;
  if (machine.key_count() > 0 || machine.shards().has_several()) return false;
  const bool has_empty_folder = options.join.empty() && node_.raft().log().last_index() <= Index(1);
  return has_empty_folder || node_.replica.is_current();
}

TieringGate::State TieringGate::judge(Instant now) {
  if (!node_.replica.is_current() || now < judge_at_) return state_;
  judge_at_ = now + kTieringGatePause;
  auto obstacle = health::obstacle_to_tiering(view_());
  if (!obstacle) return State::kOpen;
  const bool is_worth_saying = obstacle->is_certain || now >= node_.started + kTimeToFindLeader;
  node_.tiering_obstacle = is_worth_saying ? std::move(obstacle->text) : std::string();
  return State::kClosed;
}

}  // namespace holdfast::node
