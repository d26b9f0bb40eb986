#pragma once

#include <optional>
#include <string>
#include <vector>

// Places on the earth, as Redis stores them: a sorted set with a score of 52 bits for each place.
// Their hash, the geohash, has the bits of the longitude and the latitude in turns. So places with
// similar scores are near each other.

namespace holdfast::kv {

struct Place {  // in degrees
  double longitude = 0;
  double latitude = 0;
};

inline constexpr double kLongitudeMax = 180;
inline constexpr double kLatitudeMax = 85.05112878;  // of the Mercator projection

// REQUIRES: the place is within the limits above.
double score_of(const Place& place);
// The middle of the rectangle, less than a metre wide, whose places have this score.
Place place_of(double score);
// The 11 letters that other systems use for a geohash.
std::string geohash_text(const Place& place);

// In metres, along the surface of a sphere. All replicas get the same result to the last bit.
double distance(const Place& a, const Place& b);

// The area in which GEOSEARCH searches: a circle or a rectangle. All lengths are in metres.
struct SearchArea {
  Place center;
  std::optional<double> radius;  // nullopt: a rectangle
  double width = 0;
  double height = 0;

  // Returns the distance from the center, or nullopt if the place is not in the area.
  std::optional<double> distance_of(const Place& place) const;

  // Ranges of scores that have all places of the area, and others. They are in the order in which
  // Redis searches them.
  struct Scores {
    double begin;
    double end;  // excluded
  };
  std::vector<Scores> scores() const;
};

}  // namespace holdfast::kv
