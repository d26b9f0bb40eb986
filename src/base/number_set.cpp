#include "base/number_set.hpp"

#include <algorithm>

namespace holdfast {
namespace {

// Whether there is a number between the two runs, with `low` below it.
bool is_apart_below(const NumberSet::Run& low, const NumberSet::Run& high) {
  return low.last < high.first && low.last + 1 < high.first;
}

}  // namespace

void NumberSet::add(Run run) {
  const auto begin = std::ranges::lower_bound(runs_, run, is_apart_below);
  const auto end = std::upper_bound(begin, runs_.end(), run, is_apart_below);
  if (begin == end) {
    runs_.insert(begin, run);
    return;
  }
  *begin = {std::min(run.first, begin->first), std::max(run.last, (end - 1)->last)};
  runs_.erase(begin + 1, end);
}

void NumberSet::add(const NumberSet& other) {
  for (const Run run : other.runs_) add(run);
}

void NumberSet::remove(Run run) {
  auto begin = std::ranges::lower_bound(runs_, run.first, {}, &Run::last);
  if (begin == runs_.end() || begin->first > run.last) return;
  if (begin->first < run.first) {
    const Run whole = *begin;
    begin->last = run.first - 1;
    ++begin;
    if (whole.last > run.last) begin = runs_.insert(begin, {run.last + 1, whole.last});
  }
  const auto end = std::ranges::upper_bound(begin, runs_.end(), run.last, {}, &Run::last);
  if (end != runs_.end()) end->first = std::max(end->first, run.last + 1);
  runs_.erase(begin, end);
}

void NumberSet::remove(const NumberSet& other) {
  for (const Run run : other.runs_) remove(run);
}

bool NumberSet::contains(std::uint64_t number) const {
  const auto run = std::ranges::lower_bound(runs_, number, {}, &Run::last);
  return run != runs_.end() && run->first <= number;
}

void NumberSet::encode(Writer& out) const {
  out.put(static_cast<std::uint32_t>(runs_.size()));
  for (const Run run : runs_) {
    out.put(run.first);
    out.put(run.last);
  }
}

NumberSet NumberSet::decode(Reader& in) {
  NumberSet set;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const Run run{in.u64(), in.u64()};
    if (run.first > run.last || !(set.empty() || is_apart_below(set.runs_.back(), run))) in.fail();
    if (in.ok()) set.runs_.push_back(run);
  }
  return set;
}

}  // namespace holdfast
