#include "base/slot_set.hpp"

#include <algorithm>

namespace holdfast {

std::string SlotSpan::text() const {
  return std::to_string(first) + (first == last ? "" : "-" + std::to_string(last));
}

void SlotSpan::encode(Writer& out) const {
  out.put(first);
  out.put(last);
}

SlotSpan SlotSpan::decode(Reader& in, std::size_t slots) {
  const SlotSpan span{in.u16(), in.u16()};
  if (span.first <= span.last && span.last < slots) return span;
  return in.fail(), SlotSpan();
}

void SlotSet::add(SlotSpan span) {
  const auto begin = std::ranges::lower_bound(spans_, span.first - 1, {}, &SlotSpan::last);
  const auto end = std::ranges::upper_bound(spans_, span.last + 1, {}, &SlotSpan::first);
  if (begin != end)
    span = {std::min(span.first, begin->first), std::max(span.last, std::prev(end)->last)};
  spans_.insert(spans_.erase(begin, end), span);
}

void SlotSet::add(const SlotSet& other) {
  for (const SlotSpan span : other.spans_) add(span);
}

void SlotSet::remove(SlotSpan span) {
  const auto begin = std::ranges::lower_bound(spans_, span.first, {}, &SlotSpan::last);
  const auto end = std::ranges::upper_bound(spans_, span.last, {}, &SlotSpan::first);
  if (begin == end) return;
  const SlotSpan whole{begin->first, std::prev(end)->last};
  spans_.erase(begin, end);
  if (whole.first < span.first) add({whole.first, static_cast<std::uint16_t>(span.first - 1)});
  if (whole.last > span.last) add({static_cast<std::uint16_t>(span.last + 1), whole.last});
}

void SlotSet::remove(const SlotSet& other) {
  for (const SlotSpan span : other.spans_) remove(span);
}

SlotSet SlotSet::within(SlotSpan span) const {
  SlotSet part;
  auto at = std::ranges::lower_bound(spans_, span.first, {}, &SlotSpan::last);
  for (; at != spans_.end() && at->first <= span.last; ++at)
    part.spans_.push_back({std::max(at->first, span.first), std::min(at->last, span.last)});
  return part;
}

std::size_t SlotSet::size() const {
  std::size_t sum = 0;
  for (const SlotSpan span : spans_) sum += span.size();
  return sum;
}

bool SlotSet::contains(std::size_t slot) const {
  const auto at = std::ranges::lower_bound(spans_, slot, {}, &SlotSpan::last);
  return at != spans_.end() && at->first <= slot;
}

std::string SlotSet::text() const {
  std::string all;
  for (const SlotSpan span : spans_) all += (all.empty() ? "" : ",") + span.text();
  return all;
}

void SlotSet::encode(Writer& out) const {
  out.put(static_cast<std::uint16_t>(spans_.size()));
  for (const SlotSpan span : spans_) span.encode(out);
}

SlotSet SlotSet::decode(Reader& in) {
  SlotSet set;
  for (std::size_t left = in.u16(); left > 0 && in.ok(); --left)
    set.add(SlotSpan::decode(in, kHomeSlot + 1));
  return set;
}

}  // namespace holdfast
