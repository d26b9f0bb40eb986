#pragma once

#include <cstdint>
#include <functional>

#include "health/facts.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Keeps this node's setting `data-tiering yes` out of the log for as long as CONFIG SET would
// refuse it; see health::obstacle_to_tiering(). It maintains Context::tiering_obstacle.
class TieringGate {
 public:
  TieringGate(Context& node, std::function<health::View()> view)
      : node_(node), view_(std::move(view)) {}

  // Returns true if the gate has reached another verdict. Once it is open, it stays open until the
  // setting is removed.
  bool update(Instant now);
  // Whether the node has the setting, and must apply its log before the gate can judge it.
  bool is_undecided() const { return state_ == State::kUndecided; }

 private:
  enum class State : std::uint8_t { kWithoutSetting, kUndecided, kClosed, kOpen };

  bool is_harmless() const;
  State judge(Instant now);

  Context& node_;
  const std::function<health::View()> view_;
  State state_ = State::kWithoutSetting;
  Instant judge_at_;
};

}  // namespace holdfast::node
