#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "server/monitoring/key_report.hpp"
#include "server/monitoring/rankings.hpp"

namespace holdfast::server {

// Finds the prefixes ("a:") whose keys have the most bytes, and their largest parts ("a:b:"). Its
// memory is bounded. Whatever the order of the keys, it misses no prefix with more than 0.2 % of
// all bytes, and no part that is large enough to be listed.
class PrefixTally {
 public:
  void add(std::uint32_t database, std::string_view key, std::uint64_t bytes);
  KeyReport::Prefixes report() const;

  // Whether report() has counted all keys of the prefixes and parts that it should list. With very
  // many names, it may have missed their first keys.
  bool is_exact() const;
  // Forgets the amounts, but keeps the names. The tally is exact once all keys are added again.
  void begin_recount();

 private:
  using Amount = KeyReport::Amount;
  using Parts = HeavyHitters<std::string, Amount, 48>;
  struct Tally : Amount {
    Parts parts;
  };
  using Prefixes = HeavyHitters<std::pair<std::uint32_t, std::string>, Tally, 1024>;
  using Leaders = Ranking<const Prefixes::Rows::value_type*, KeyReport::kRowsMax>;

  Leaders leaders() const;

  Prefixes prefixes_;  // by database and text
  Amount total_;
};

}  // namespace holdfast::server
