#include "kv/commands/geo/geo_query.hpp"

#include <array>
#include <cmath>
#include <cstdio>
#include <string>
#include <utility>

#include "base/integer.hpp"
#include "kv/core/floats.hpp"
#include "kv/core/option_reader.hpp"

namespace holdfast::kv {
namespace {

using collection::SortedSet;

// The options that differ from command to command.
struct GeoSyntax {
  bool searches = false;   // GEOSEARCH and GEOSEARCHSTORE: the area is among the options
  bool may_store = false;  // GEORADIUS: [STORE key | STOREDIST key]; GEOSEARCHSTORE: [STOREDIST]
};

class GeoParser {
 public:
  // `set` is null if there is no such key.
  GeoParser(const SortedSet* set, GeoSyntax syntax) : set_(set), syntax_(syntax) {}

  GeoQuery query;

  std::optional<Reply> center_at(Args words) {
    const auto place = parse_place(words);
    if (!place) return place.error();
    set_center(*place);
    return std::nullopt;
  }

  // Without a key, there is nothing to find, but the other arguments must still be valid.
  std::optional<Reply> center_at_member(std::string_view member) {
    if (set_ == nullptr) {
      set_center({});
      return std::nullopt;
    }
    const auto score = set_->score(member);
    if (!score) return Reply::error("ERR could not decode requested zset member");
    set_center(place_of(*score));
    return std::nullopt;
  }

  // Reads "radius unit".
  std::optional<Reply> circle(Args words) {
    const auto radius = parse_double(words[0]);
    if (!radius) return Reply::error("ERR need numeric radius");
    if (*radius < 0) return Reply::error("ERR radius cannot be negative");
    const auto unit = parse_unit(words[1]);
    if (!unit) return unit.error();
    query.unit = *unit;
    query.area.radius = *radius * *unit;
    return std::nullopt;
  }

  // Reads "width height unit".
  std::optional<Reply> box(Args words) {
    const auto width = parse_double(words[0]);
    if (!width) return Reply::error("ERR need numeric width");
    const auto height = parse_double(words[1]);
    if (!height) return Reply::error("ERR need numeric height");
    if (*width < 0 || *height < 0) return Reply::error("ERR height or width cannot be negative");
    const auto unit = parse_unit(words[2]);
    if (!unit) return unit.error();
    query.unit = *unit;
    query.area.width = *width * *unit;
    query.area.height = *height * *unit;
    has_box_ = true;
    return std::nullopt;
  }

  // `command` is for the texts of errors.
  std::optional<Reply> options(Args words, std::string_view command) {
    OptionReader in(words);
    while (in.has_more()) option(in);
    if (in.error) return in.error;
    const auto refuse = [](const std::string& text) { return Reply::error("ERR " + text); };
    if (query.destination && (query.with_distance || query.with_hash || query.with_place)) {
      return refuse(std::string(syntax_.searches ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS") +
                    " is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
    }
    const std::string name = printable(command, command.size());
    if (!query.has_center) {
      return refuse("exactly one of FROMMEMBER or FROMLONLAT can be specified for " + name);
    }
    if (!query.area.radius && !has_box_ && syntax_.searches) {
      return refuse("exactly one of BYRADIUS and BYBOX can be specified for " + name);
    }
    if (query.any && query.count == 0) return refuse("the ANY argument requires COUNT argument");
    if (query.count > 0 && query.sort == GeoQuery::Sort::kUnsorted && !query.any) {
      query.sort = GeoQuery::Sort::kAscending;
    }
    return std::nullopt;
  }

 private:
  void set_center(const Place& place) {
    query.area.center = place;
    query.has_center = true;
  }

  void option(OptionReader& in) {
    if (in.set("withdist", query.with_distance) || in.set("withhash", query.with_hash) ||
        in.set("withcoord", query.with_place) || in.set("any", query.any) ||
        in.set("asc", query.sort, GeoQuery::Sort::kAscending) ||
        in.set("desc", query.sort, GeoQuery::Sort::kDescending)) {
      return;
    }
    if (in.take("count", 1)) {
      query.count = static_cast<std::uint64_t>(in.integer("ERR COUNT must be > 0", 1));
    } else if (!syntax_.searches) {
      query.stores_distances = syntax_.may_store && in.take("storedist", 1);
      if (!query.stores_distances && !(syntax_.may_store && in.take("store", 1))) return in.fail();
      query.destination = in.word();
    } else if (!from_place_ && in.take("frommember", 1)) {
      from_member_ = true;
      in.fail(center_at_member(in.word()));
    } else if (!from_member_ && in.take("fromlonlat", 2)) {
      from_place_ = true;
      in.fail(center_at(in.words(2)));
    } else if (!has_box_ && in.take("byradius", 2)) {
      in.fail(circle(in.words(2)));
    } else if (!query.area.radius && in.take("bybox", 3)) {
      in.fail(box(in.words(3)));
    } else if (!syntax_.may_store || !in.set("storedist", query.stores_distances)) {
      in.fail();
    }
  }

  const SortedSet* set_;
  GeoSyntax syntax_;
  bool from_member_ = false;
  bool from_place_ = false;
  bool has_box_ = false;
};

std::expected<GeoQuery, Reply> query_or_error(const GeoParser& parser, std::optional<Reply> error) {
  if (error) return std::unexpected(std::move(*error));
  return parser.query;
}

}  // namespace

std::expected<Place, Reply> parse_place(Args words) {
  const auto longitude = parse_double(words[0]);
  const auto latitude = parse_double(words[1]);
  if (!longitude || !latitude) return std::unexpected(not_a_float());
  if (std::abs(*longitude) > kLongitudeMax || std::abs(*latitude) > kLatitudeMax) {
    std::array<char, 800> text;
    std::snprintf(text.data(), text.size(), "ERR invalid longitude,latitude pair %f,%f", *longitude,
                  *latitude);
    return std::unexpected(Reply::error(text.data()));
  }
  return Place{*longitude, *latitude};
}

std::expected<double, Reply> parse_unit(std::string_view word) {
  if (same_word(word, "m")) return 1;
  if (same_word(word, "km")) return 1000;
  if (same_word(word, "ft")) return 0.3048;
  if (same_word(word, "mi")) return 1609.34;
  return std::unexpected(Reply::error("ERR unsupported unit provided. please use M, KM, FT, MI"));
}

std::expected<GeoQuery, Reply> parse_radius_query(const SortedSet* set, Args args, bool by_member,
                                                  bool may_store) {
  GeoParser parser(set, {.may_store = may_store});
  const std::size_t radius_at = by_member ? 3 : 4;
  auto error = by_member ? parser.center_at_member(args[2]) : parser.center_at(args.subspan(2));
  // Like Redis, ignores the radius if there is no member.
  if (!error && !(by_member && set == nullptr)) error = parser.circle(args.subspan(radius_at));
  if (!error) error = parser.options(args.subspan(radius_at + 2), args[0]);
  return query_or_error(parser, std::move(error));
}

std::expected<GeoQuery, Reply> parse_search_query(const SortedSet* set, Args args) {
  GeoParser parser(set, {.searches = true});
  auto error = parser.options(args.subspan(2), args[0]);
  return query_or_error(parser, std::move(error));
}

std::expected<GeoQuery, Reply> parse_search_store_query(const SortedSet* set, Args args) {
  GeoParser parser(set, {.searches = true, .may_store = true});
  parser.query.destination = args[1];
  auto error = parser.options(args.subspan(3), args[0]);
  return query_or_error(parser, std::move(error));
}

}  // namespace holdfast::kv
