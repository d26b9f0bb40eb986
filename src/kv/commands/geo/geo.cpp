#include "kv/commands/geo/geo.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <string_view>

#include "base/rounded.hpp"
#include "base/work_meter.hpp"

// The formulas and their constants are those of Redis, operation by operation, because a result
// that is rounded differently would be another one.

namespace holdfast::kv {
namespace {

constexpr double kRadiansPerDegree = 3.14159265358979323846 / 180.0;
constexpr double kEarthRadius = 6372797.560856;  // metres
constexpr double kMercatorMax = 20037726.37;     // metres
constexpr int kStepMax = 26;                     // bits of the longitude, and of the latitude

// The map is divided into 2^step by 2^step cells.
struct Cell {
  std::uint64_t x;  // from west to east
  std::uint64_t y;  // from south to north
  int step;
  bool operator==(const Cell&) const = default;
};

struct Rectangle {
  Place south_west;
  Place north_east;
};

// Returns in which of 2^step equal parts of the range from -max to max the value lies.
std::uint64_t part_of(double value, double max, int step) {
  return static_cast<std::uint64_t>((value + max) / (2 * max) *
                                    static_cast<double>(std::uint64_t{1} << step));
}
double begin_of(std::uint64_t part, double max, int step) {
  return -max +
         static_cast<double>(part) / static_cast<double>(std::uint64_t{1} << step) * (2 * max);
}

Cell cell_of(const Place& place, int step) {
  return {part_of(place.longitude, kLongitudeMax, step),
          part_of(place.latitude, kLatitudeMax, step), step};
}

// The world is round: east of the last cell is the first one.
Cell neighbor(const Cell& cell, int east, int north) {
  const auto move = [&](std::uint64_t part, int by) {
    const std::uint64_t cells = std::uint64_t{1} << cell.step;
    return by == 0 ? part : (part + cells + static_cast<std::uint64_t>(by)) % cells;
  };
  return {move(cell.x, east), move(cell.y, north), cell.step};
}

Rectangle rectangle_of(const Cell& cell) {
  const auto corner = [&](std::uint64_t x, std::uint64_t y) {
    return Place{begin_of(x, kLongitudeMax, cell.step), begin_of(y, kLatitudeMax, cell.step)};
  };
  return {corner(cell.x, cell.y), corner(cell.x + 1, cell.y + 1)};
}

constexpr std::array<std::uint64_t, 5> kEveryOther = {0x0000ffff0000ffff, 0x00ff00ff00ff00ff,
                                                      0x0f0f0f0f0f0f0f0f, 0x3333333333333333,
                                                      0x5555555555555555};

// Moves the lower 32 bits apart: bit n becomes bit 2n.
std::uint64_t spread(std::uint64_t bits) {
  int shift = 16;
  bits &= UINT32_MAX;
  for (const std::uint64_t mask : kEveryOther) {
    bits = (bits | bits << shift) & mask;
    shift /= 2;
  }
  return bits;
}
std::uint64_t collect(std::uint64_t bits) {
  bits &= kEveryOther[4];
  for (int i = 3; i >= 0; --i) {
    bits = (bits | bits >> (8 >> i)) & kEveryOther[static_cast<std::size_t>(i)];
  }
  return (bits | bits >> 16) & UINT32_MAX;
}

std::uint64_t bits_of(const Cell& cell) {
  return spread(cell.y) | spread(cell.x) << 1;
}

// The functions that distance_with() uses.
struct RoundedMath {
  static double sin(double x) { return rounded::sin(x); }
  static double cos(double x) { return rounded::cos(x); }
  static double asin(double x) { return rounded::asin(x); }
};
struct FastMath {
  static double sin(double x) { return std::sin(x); }
  static double cos(double x) { return std::cos(x); }
  static double asin(double x) { return std::asin(x); }
};

double latitude_distance(const Place& a, const Place& b) {
  return kEarthRadius * std::abs(b.latitude * kRadiansPerDegree - a.latitude * kRadiansPerDegree);
}

// The haversine formula.
template <class Math>
double distance_with(const Place& a, const Place& b) {
  const double v =
      Math::sin((b.longitude * kRadiansPerDegree - a.longitude * kRadiansPerDegree) / 2);
  if (v == 0) return latitude_distance(a, b);
  const double from = a.latitude * kRadiansPerDegree;
  const double to = b.latitude * kRadiansPerDegree;
  const double u = Math::sin((to - from) / 2);
  const double h = u * u + Math::cos(from) * Math::cos(to) * v * v;
  return 2.0 * kEarthRadius * Math::asin(std::sqrt(std::min(h, 1.0)));
}

// The smallest rectangle on the map that has the whole area. Its width in degrees is the one at the
// edge that is nearer to a pole.
Rectangle bounds_of(const SearchArea& area) {
  const double height = area.radius.value_or(area.height / 2);
  const double width = area.radius.value_or(area.width / 2);
  const auto [longitude, latitude] = area.center;
  const double up = height / kEarthRadius / kRadiansPerDegree;
  const double edge = latitude < 0 ? latitude - up : latitude + up;
  const double aside =
      width / kEarthRadius / rounded::cos(edge * kRadiansPerDegree) / kRadiansPerDegree;
  return {{longitude - aside, latitude - up}, {longitude + aside, latitude + up}};
}

// Does not use std::hypot(), whose last bit depends on the C library.
double corner_distance(const SearchArea& area) {
  return std::sqrt(area.width / 2 * (area.width / 2) + area.height / 2 * (area.height / 2));
}

// Returns a step at which a cell and its neighbours usually have the whole area.
int estimate_step(const SearchArea& area) {
  double reach = area.radius ? *area.radius : corner_distance(area);
  if (reach == 0) return kStepMax;
  int step = -1;
  for (; reach < kMercatorMax; reach *= 2) ++step;
  // The cells become narrower towards the poles.
  const double latitude = std::abs(area.center.latitude);
  if (latitude > 66) --step;
  if (latitude > 80) --step;
  return std::clamp(step, 1, kStepMax);
}

bool neighbors_cover(const Cell& cell, const Rectangle& bounds) {
  const auto rectangle = [&](int east, int north) {
    return rectangle_of(neighbor(cell, east, north));
  };
  return rectangle(0, 1).north_east.latitude >= bounds.north_east.latitude &&
         rectangle(0, -1).south_west.latitude <= bounds.south_west.latitude &&
         rectangle(1, 0).north_east.longitude >= bounds.north_east.longitude &&
         rectangle(-1, 0).south_west.longitude <= bounds.south_west.longitude;
}

}  // namespace

double score_of(const Place& place) {
  return static_cast<double>(bits_of(cell_of(place, kStepMax)));
}

Place place_of(double score) {
  count_work(Effort::kPlace);
  // Any number can be a score, but only some are places.
  const bool fits = std::abs(score) < 0x1p63;
  const auto bits = static_cast<std::uint64_t>(fits ? static_cast<std::int64_t>(score) : 0);
  const Rectangle cell = rectangle_of({collect(bits >> 1), collect(bits), kStepMax});
  const auto middle = [](double begin, double end, double max) {
    return std::clamp((begin + end) / 2, -max, max);
  };
  return {middle(cell.south_west.longitude, cell.north_east.longitude, kLongitudeMax),
          middle(cell.south_west.latitude, cell.north_east.latitude, kLatitudeMax)};
}

std::string geohash_text(const Place& place) {
  constexpr std::string_view kLetters = "0123456789bcdefghjkmnpqrstuvwxyz";
  // Unlike a score, this includes the poles.
  const std::uint64_t bits = bits_of({part_of(place.longitude, kLongitudeMax, kStepMax),
                                      part_of(place.latitude, 90, kStepMax), kStepMax});
  std::string text;
  for (int shift = 2 * kStepMax - 5; shift > 0; shift -= 5) text += kLetters[bits >> shift & 31];
  return text + '0';  // the last letter would need 3 more bits
}

double distance(const Place& a, const Place& b) {
  if (a.longitude != b.longitude) count_work(Effort::kDistance);
  return distance_with<RoundedMath>(a, b);
}

std::optional<double> SearchArea::distance_of(const Place& place) const {
  if (radius) {
    count_work(Effort::kRoughDistance);
    // Most places are clearly outside. To see that, the result need not be exact.
    if (distance_with<FastMath>(center, place) > *radius * 1.000001) return std::nullopt;
    // C libraries differ in the places that get here, so only those in the area count.
    const double exact = distance_with<RoundedMath>(center, place);
    if (exact > *radius) return std::nullopt;
    if (center.longitude != place.longitude) count_work(Effort::kDistance);
    return exact;
  }
  if (latitude_distance(place, center) > height / 2) return std::nullopt;
  const Place on_meridian{center.longitude, place.latitude};
  if (distance(place, on_meridian) > width / 2) return std::nullopt;
  return distance(center, place);
}

std::vector<SearchArea::Scores> SearchArea::scores() const {
  count_work(Effort::kDistance);
  const Rectangle bounds = bounds_of(*this);
  Cell cell = cell_of(center, estimate_step(*this));
  if (cell.step > 1 && !neighbors_cover(cell, bounds)) cell = cell_of(center, cell.step - 1);
  const Rectangle middle = rectangle_of(cell);
  const auto is_needed = [&](int east, int north) {
    return cell.step < 2 ||
           !((north < 0 && middle.south_west.latitude < bounds.south_west.latitude) ||
             (north > 0 && middle.north_east.latitude > bounds.north_east.latitude) ||
             (east < 0 && middle.south_west.longitude < bounds.south_west.longitude) ||
             (east > 0 && middle.north_east.longitude > bounds.north_east.longitude));
  };
  constexpr std::array<std::pair<int, int>, 9> kOrder = {
      {{0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1}}};
  std::vector<Scores> ranges;
  std::optional<Cell> last;
  for (const auto& [east, north] : kOrder) {
    if (!is_needed(east, north)) continue;
    // If there are only four cells, the eastern neighbour is the western one, too.
    const Cell next = neighbor(cell, east, north);
    if (next == last) continue;
    last = next;
    const int shift = 2 * (kStepMax - next.step);
    const std::uint64_t bits = bits_of(next);
    ranges.push_back(
        {static_cast<double>(bits << shift), static_cast<double>((bits + 1) << shift)});
  }
  return ranges;
}

}  // namespace holdfast::kv
