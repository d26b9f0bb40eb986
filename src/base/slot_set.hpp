#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/codec.hpp"
#include "base/slot.hpp"

namespace holdfast {

// An extra pseudo-slot for requests without keys, and for all databases other than 0.
inline constexpr std::uint16_t kHomeSlot = kSlotCount;

// The slots from `first` to `last`, both included.
struct SlotSpan {
  std::uint16_t first = 0;
  std::uint16_t last = kSlotCount - 1;

  std::size_t size() const { return std::size_t{last} - first + 1; }
  bool contains(std::size_t slot) const { return first <= slot && slot <= last; }
  std::string text() const;  // for example "7" or "0-99"

  void encode(Writer& out) const;
  // Reads a span. Puts `in` into its error state if the span is malformed, or if `last` >= `slots`.
  static SlotSpan decode(Reader& in, std::size_t slots = kSlotCount);
  bool operator==(const SlotSpan&) const = default;
};

// A set of hash slots, which may include the pseudo-slot kHomeSlot.
class SlotSet {
 public:
  SlotSet() = default;
  explicit SlotSet(SlotSpan span) : spans_{span} {}

  void add(SlotSpan span);
  void add(const SlotSet& other);
  void remove(SlotSpan span);
  void remove(const SlotSet& other);
  SlotSet within(SlotSpan span) const;

  bool empty() const { return spans_.empty(); }
  std::size_t size() const;
  bool contains(std::size_t slot) const;
  bool covers(SlotSpan span) const { return within(span).size() == span.size(); }
  // The spans are sorted, and neither overlap nor touch.
  std::span<const SlotSpan> spans() const { return spans_; }
  std::string text() const;  // for example "7,10-99"

  void encode(Writer& out) const;
  static SlotSet decode(Reader& in);  // malformed bytes put `in` into its error state
  bool operator==(const SlotSet&) const = default;

 private:
  std::vector<SlotSpan> spans_;
};

}  // namespace holdfast
