#pragma once

#include <compare>
#include <cstdint>
#include <string_view>

#include "base/codec.hpp"
#include "collection/ordered_number.hpp"

namespace holdfast::collection {

struct StreamId {
  std::uint64_t ms = 0;
  std::uint64_t seq = 0;

  void encode(Writer& out) const {
    out.put(ms);
    out.put(seq);
  }
  static StreamId decode(Reader& in) { return {in.u64(), in.u64()}; }
  auto operator<=>(const StreamId&) const = default;
};

inline constexpr StreamId kHighestId{UINT64_MAX, UINT64_MAX};

// The next higher id, and the next lower one. REQUIRES: there is one.
constexpr StreamId id_after(StreamId id) {
  return id.seq == UINT64_MAX ? StreamId{id.ms + 1, 0} : StreamId{id.ms, id.seq + 1};
}
constexpr StreamId id_before(StreamId id) {
  return id.seq == 0 ? StreamId{id.ms - 1, UINT64_MAX} : StreamId{id.ms, id.seq - 1};
}

// The bytes of an id are sorted as ids are.
inline constexpr std::size_t kIdBytes = 16;

// REQUIRES: bytes.size() >= kIdBytes.
inline StreamId read_id(std::string_view bytes) {
  return {OrderedNumber::read(bytes), OrderedNumber::read(bytes.substr(8))};
}

}  // namespace holdfast::collection
