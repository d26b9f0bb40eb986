#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace holdfast::search {

struct Place {  // in degrees
  double longitude = 0;
  double latitude = 0;

  bool is_valid() const;
};

// Reads "longitude,latitude".
std::optional<Place> parse_place(std::string_view text);

// Encodes a place as an index term. These terms sort by latitude band, and then by longitude.
std::string place_term(const Place& place);
Place place_of_term(std::string_view term);

struct Circle {
  Place center;
  double radius_m = 0;

  bool contains(const Place& place) const;
  // Returns the ranges of index terms to scan in order to find all places in the circle. Each pair
  // is the `first` and `last` argument for Postings::between().
  std::vector<std::pair<std::string, std::string>> cover() const;
};

}  // namespace holdfast::search
