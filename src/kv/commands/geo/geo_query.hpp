#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>

#include "collection/sorted_set.hpp"
#include "kv/commands/geo/geo.hpp"
#include "kv/core/batch.hpp"
#include "kv/core/reply.hpp"

namespace holdfast::kv {

// The arguments of GEOSEARCH and its relatives.
struct GeoQuery {
  enum class Sort : std::uint8_t { kUnsorted, kAscending, kDescending };

  SearchArea area{};
  double unit = 1;  // metres
  bool has_center = false;
  bool with_distance = false;
  bool with_hash = false;
  bool with_place = false;
  Sort sort = Sort::kUnsorted;
  std::uint64_t count = 0;  // zero: no limit
  bool any = false;         // not the nearest ones
  std::optional<std::string_view> destination{};
  bool stores_distances = false;
};

// Reads "longitude latitude".
std::expected<Place, Reply> parse_place(Args words);
// Returns how many metres the unit has.
std::expected<double, Reply> parse_unit(std::string_view word);

// These functions read the whole command. `set` has the places, and is null if there is no such
// key.

// GEORADIUS key longitude latitude radius unit [options]
// GEORADIUSBYMEMBER key member radius unit [options]
std::expected<GeoQuery, Reply> parse_radius_query(const collection::SortedSet* set, Args args,
                                                  bool by_member, bool may_store);
// GEOSEARCH key [options]
std::expected<GeoQuery, Reply> parse_search_query(const collection::SortedSet* set, Args args);
// GEOSEARCHSTORE destination source [options]
std::expected<GeoQuery, Reply> parse_search_store_query(const collection::SortedSet* set,
                                                        Args args);

}  // namespace holdfast::kv
