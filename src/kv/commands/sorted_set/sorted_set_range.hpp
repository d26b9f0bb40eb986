#pragma once

#include <cstdint>
#include <expected>
#include <string_view>

#include "collection/sorted_set.hpp"
#include "kv/core/batch.hpp"
#include "kv/core/reply.hpp"
#include "kv/store/holds.hpp"

namespace holdfast::kv {

// Members of a sorted set from the rank `begin` up to, but not including, `end`.
struct Ranks {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
  std::uint64_t count() const { return end - begin; }
};

enum class RangeBy : std::uint8_t { kRank, kScore, kName };

// The range "from min to max" of commands such as ZRANGE. Scores and names can exclude their end
// with a parenthesis, as in (1.5. Ranges of names are meant for sets whose members all have the
// same score. In other sets, they are right if the names have the same order as the scores.
class SortedSetRange {
 public:
  static std::expected<SortedSetRange, Reply> parse(RangeBy by, std::string_view min,
                                                    std::string_view max);

  // In a reversed set, rank 0 is the member with the highest score. The result counts from the
  // lowest one anyway.
  Ranks resolve(const collection::SortedSet& set, bool is_reversed = false) const;
  // Drops the held members of the key that are in the range. The key has `size` other members.
  void drop_held(Holds& holds, std::uint32_t database, std::string_view key,
                 std::uint64_t size) const;

 private:
  bool covers(const HeldElement& held) const;  // REQUIRES: the range is not by rank.

  // One end of the range. Only the fields for `by_` are set.
  struct End {
    std::int64_t rank = 0;
    double score = 0;
    std::string_view name = {};
    bool is_exclusive = false;
    int infinity = 0;  // -1: before all names; 1: after all names
  };

  SortedSetRange(RangeBy by, const End& min, const End& max) : by_(by), min_(min), max_(max) {}
  static std::expected<End, Reply> parse_end(RangeBy by, std::string_view text);
  // The number of members before this end.
  std::uint64_t members_before(const collection::SortedSet& set, const End& end, bool is_max) const;

  RangeBy by_;
  End min_;
  End max_;
};

}  // namespace holdfast::kv
