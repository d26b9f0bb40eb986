#include "tools/backup/offset_history.hpp"

#include <algorithm>
#include <iterator>
#include <ranges>

#include "base/time_shift.hpp"

namespace holdfast::tools {

bool OffsetHistory::note(Step step) {
  const auto later = std::ranges::upper_bound(steps_, step.cluster_ms, {}, &Step::cluster_ms);
  const std::uint64_t known_ms = later == steps_.begin() ? 0 : std::prev(later)->offset_ms;
  if (known_ms == step.offset_ms || std::ranges::count(steps_, step) > 0) return false;
  if (step.offset_ms > step.cluster_ms) return false;  // no cluster has such an offset
  steps_.insert(later, step);
  find_lasting_steps();
  return true;
}

// An offset falls when the clocks jump ahead, which has two causes:
//  1. They have become wrong. Later, the offset returns to about its old value, and that value was
//     right all the time. The fall is left out.
//  2. They were behind, and are right again. The higher offsets before the fall were wrong.
void OffsetHistory::find_lasting_steps() {
  lasting_.clear();
  for (auto step = steps_.begin(); step != steps_.end(); ++step) {
    const std::uint64_t old_ms = lasting_.empty() ? 0 : lasting_.back().offset_ms;
    if (step->offset_ms < old_ms) {
      const std::uint64_t tolerance_ms = (old_ms - step->offset_ms) / 4;
      const auto returned = std::find_if(step, steps_.end(), [&](const Step& later) {
        return std::max(later.offset_ms, old_ms) - std::min(later.offset_ms, old_ms) <=
               tolerance_ms;
      });
      if (returned != steps_.end()) {
        step = returned;
      } else {
        for (Step& earlier : lasting_)
          earlier.offset_ms = std::min(earlier.offset_ms, step->offset_ms);
      }
    }
    lasting_.push_back(*step);
  }
}

std::uint64_t OffsetHistory::unix_ms(std::uint64_t cluster_ms) const {
  std::uint64_t ms = cluster_ms;
  for (const Step& step : lasting_ | std::views::reverse) {
    ms = std::min(ms, TimeShift(step.offset_ms, 0)(std::max(cluster_ms, step.cluster_ms)));
    if (step.cluster_ms <= cluster_ms) break;
  }
  return ms;
}

void OffsetHistory::encode(Writer& out) const {
  out.put(static_cast<std::uint32_t>(steps_.size()));
  for (const Step& step : steps_) {
    out.put(step.cluster_ms);
    out.put(step.offset_ms);
  }
}

OffsetHistory OffsetHistory::decode(Reader& in) {
  OffsetHistory history;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const Step& step = history.steps_.emplace_back(Step{in.u64(), in.u64()});
    if (step.offset_ms > step.cluster_ms) in.fail();
  }
  if (!in.ok() || !std::ranges::is_sorted(history.steps_, {}, &Step::cluster_ms)) {
    in.fail();
    return {};
  }
  history.find_lasting_steps();
  return history;
}

}  // namespace holdfast::tools
