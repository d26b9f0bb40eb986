#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/codec.hpp"

namespace holdfast {

// A set of numbers that is stored as runs of consecutive ones. A change takes time in proportion to
// the number of runs.
class NumberSet {
 public:
  struct Run {
    std::uint64_t first = 0;
    std::uint64_t last = 0;  // is included

    bool operator==(const Run&) const = default;
  };

  NumberSet() = default;
  explicit NumberSet(Run run) : runs_{run} {}

  void add(Run run);
  void add(std::uint64_t number) { add({number, number}); }
  void add(const NumberSet& other);
  void remove(Run run);
  void remove(std::uint64_t number) { remove({number, number}); }
  void remove(const NumberSet& other);
  void clear() { runs_.clear(); }

  bool empty() const { return runs_.empty(); }
  bool contains(std::uint64_t number) const;
  // The runs are sorted, and neither overlap nor touch.
  std::span<const Run> runs() const { return runs_; }

  void encode(Writer& out) const;
  static NumberSet decode(Reader& in);  // malformed bytes put `in` into its error state
  bool operator==(const NumberSet&) const = default;

 private:
  std::vector<Run> runs_;
};

}  // namespace holdfast
