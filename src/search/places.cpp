#include "search/places.hpp"

#include <algorithm>
#include <cmath>
#include <numbers>

#include "search/arguments.hpp"
#include "search/postings.hpp"
#include "search/text.hpp"

namespace holdfast::search {
namespace {

constexpr double kEarthRadiusM = 6372797.560856;  // as in GEODIST
constexpr double kDegree = std::numbers::pi / 180;
constexpr double kBandsPerDegree = 16;

int band_of(double latitude) {
  return static_cast<int>((std::clamp(latitude, -90.0, 90.0) + 90) * kBandsPerDegree);
}

std::string band_prefix(int band, double longitude) {
  return std::string{static_cast<char>(band >> 8), static_cast<char>(band)}.append(
      number_term(longitude));
}

double haversine(double degrees) {
  const double sine = std::sin(degrees * kDegree / 2);
  return sine * sine;
}

}  // namespace

bool Place::is_valid() const {
  return std::abs(longitude) <= 180 && std::abs(latitude) <= 85.05112878;
}

std::optional<Place> parse_place(std::string_view text) {
  text = trimmed(text);
  const std::size_t middle = text.find(text.contains(',') ? ',' : ' ');
  if (middle == std::string_view::npos) return std::nullopt;
  const Place place{parse_number(trimmed(text.substr(0, middle))).value_or(HUGE_VAL),
                    parse_number(trimmed(text.substr(middle + 1))).value_or(HUGE_VAL)};
  return place.is_valid() ? std::optional(place) : std::nullopt;
}

std::string place_term(const Place& place) {
  return band_prefix(band_of(place.latitude), place.longitude).append(number_term(place.latitude));
}

Place place_of_term(std::string_view term) {
  return {number_of_term(term.substr(2)), number_of_term(term.substr(10))};
}

bool Circle::contains(const Place& place) const {
  const double sum = haversine(place.latitude - center.latitude) +
                     std::cos(place.latitude * kDegree) * std::cos(center.latitude * kDegree) *
                         haversine(place.longitude - center.longitude);
  return 2 * kEarthRadiusM * std::asin(std::sqrt(std::min(sum, 1.0))) <= radius_m;
}

std::vector<std::pair<std::string, std::string>> Circle::cover() const {
  const double height = radius_m / kEarthRadiusM / kDegree + 1e-6;  // with a margin for rounding
  const int first = band_of(center.latitude - height);
  const int last = band_of(center.latitude + height);
  std::vector<std::pair<std::string, std::string>> ranges;
  if (std::abs(center.latitude) + height > 89) {
    ranges.emplace_back(band_prefix(first, -180), band_prefix(last, 180));
    return ranges;
  }
  const double width =
      std::asin(std::sin(height * kDegree) / std::cos(center.latitude * kDegree)) / kDegree;
  for (int band = first; band <= last; ++band) {
    // Also try the center shifted by 360 degrees, because the circle may cross the date line.
    for (const double middle : {center.longitude - 360, center.longitude, center.longitude + 360}) {
      if (std::abs(middle) - width <= 180)
        ranges.emplace_back(band_prefix(band, middle - width), band_prefix(band, middle + width));
    }
  }
  return ranges;
}

}  // namespace holdfast::search
