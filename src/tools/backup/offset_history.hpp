#pragma once

#include <cstdint>
#include <vector>

#include "base/codec.hpp"

namespace holdfast::tools {

// The offsets from Unix time that a cluster has had; see kv::SetClockOffset. The files of an
// archive have cluster times, and this class turns those into the moments that users name.
class OffsetHistory {
 public:
  struct Step {
    std::uint64_t cluster_ms = 0;
    std::uint64_t offset_ms = 0;  // from then on

    bool operator==(const Step&) const = default;
  };

  // True if the offset has always been zero.
  bool empty() const { return steps_.empty(); }
  // Notes the offset at a time. The calls may come in any order. Returns false if it is no news.
  bool note(Step step);
  // The result never falls as `cluster_ms` rises. So the entries that were written while the clocks
  // were ahead all get the moment at which that was corrected.
  std::uint64_t unix_ms(std::uint64_t cluster_ms) const;

  void encode(Writer& out) const;
  static OffsetHistory decode(Reader& in);

 private:
  void find_lasting_steps();

  std::vector<Step> steps_;    // by time
  std::vector<Step> lasting_;  // the same without the effects of clocks that were wrong for a while
};

}  // namespace holdfast::tools
