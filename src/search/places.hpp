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

// Terms are sorted by bands of latitude, and within each band by longitude.
std::string place_term(const Place& place);
Place place_of_term(std::string_view term);

struct Circle {
  Place center;
  double radius_m = 0;

  bool contains(const Place& place) const;
  // Returns the first and the last prefix of ranges of terms that cover the circle.
  std::vector<std::pair<std::string, std::string>> cover() const;
};

}  // namespace holdfast::search
