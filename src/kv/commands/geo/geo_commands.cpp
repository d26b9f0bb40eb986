#include <algorithm>
#include <array>
#include <cstdio>
#include <optional>
#include <string>
#include <vector>

#include "base/integer.hpp"
#include "kv/commands/geo/geo_query.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/sorted_set/sorted_set_handlers.hpp"
#include "kv/core/floats.hpp"
#include "kv/core/reply_items.hpp"
#include "kv/core/text.hpp"
#include "kv/store/typed.hpp"

namespace holdfast::kv {
namespace {

using collection::Direction;
using collection::SortedSet;

Reply distance_reply(double distance) {
  std::array<char, 400> text;  // a distance may have 309 digits before the point
  const int size = std::snprintf(text.data(), text.size(), "%.4f", distance);
  return Reply::bulk(std::string(text.data(), static_cast<std::size_t>(size)));
}

Reply place_reply(const Place& place) {
  return Reply::array({{Reply::Decimal{long_double_text(place.longitude)}},
                       {Reply::Decimal{long_double_text(place.latitude)}}});
}

struct Found {
  std::string_view name;  // valid until the set changes
  double score;
  Place place;
  double distance;  // in the unit of the query
};

std::vector<Found> search(const Keyspace& keyspace, const SortedSet& set, const GeoQuery& query) {
  std::uint64_t tried = 0;
  std::vector<Found> found;
  const auto has_enough = [&] { return query.any && found.size() >= query.count; };
  for (const auto& [begin, end] : query.area.scores()) {
    if (has_enough()) break;
    const std::uint64_t first = set.count_below(begin);
    set.visit(first, set.count_below(end) - first, Direction::kForward,
              [&](const SortedSet::Member& member) {
                ++tried;
                const Place place = place_of(member.score);
                if (const auto distance = query.area.distance_of(place)) {
                  found.push_back({member.name, member.score, place, *distance / query.unit});
                }
                return !has_enough();
              });
  }
  constexpr std::uint64_t kAreaWork = 3000;
  keyspace.note_work(kAreaWork + kFindWork * tried);
  if (query.sort == GeoQuery::Sort::kAscending) {
    std::ranges::stable_sort(found, std::ranges::less{}, &Found::distance);
  } else if (query.sort == GeoQuery::Sort::kDescending) {
    std::ranges::stable_sort(found, std::ranges::greater{}, &Found::distance);
  }
  if (query.count > 0 && found.size() > query.count) found.resize(query.count);
  return found;
}

Reply found_reply(const Keyspace& keyspace, const SortedSet* set, const GeoQuery& query) {
  if (set == nullptr) return Reply::array({});
  ReplyItems items;
  for (const Found& member : search(keyspace, *set, query)) {
    if (!query.with_distance && !query.with_hash && !query.with_place) {
      if (!items.add(member.name)) break;
      continue;
    }
    Reply::Array details{Reply::bulk_of(member.name)};
    if (query.with_distance) details.push_back(distance_reply(member.distance));
    if (query.with_hash) {
      details.push_back(Reply::integer(static_cast<std::int64_t>(member.score)));
    }
    if (query.with_place) details.push_back(place_reply(member.place));
    if (!items.add(Reply::array(std::move(details)))) break;
  }
  return items.take(Reply::array);
}

Reply store_found(Keyspace& keyspace, const SortedSet* set, const GeoQuery& query,
                  std::string_view event) {
  SortedSet result;
  if (set != nullptr) {
    for (const Found& member : search(keyspace, *set, query)) {
      result.set(member.name, query.stores_distances ? member.distance : member.score);
    }
  }
  const std::uint64_t count = result.count();
  set_typed(keyspace, *query.destination, std::move(result));
  if (count > 0) keyspace.report(EventClass::kSortedSet, event, *query.destination);
  return size_reply(count);
}

Reply search_radius(const Keyspace& keyspace, Args args, bool by_member) {
  const auto set = find_typed<SortedSet>(keyspace, args[1]);
  if (!set) return set.error();
  const auto query = parse_radius_query(*set, args, by_member, false);
  return query ? found_reply(keyspace, *set, *query) : query.error();
}

Reply search_radius(Execution& execution, Args args, bool by_member) {
  const auto set = find_typed<SortedSet>(execution.keyspace(), args[1]);
  if (!set) return set.error();
  const auto query = parse_radius_query(*set, args, by_member, true);
  if (!query) return query.error();
  if (!query->destination) return found_reply(execution.keyspace(), *set, *query);
  return store_found(execution.keyspace(), *set, *query, "georadiusstore");
}

Reply do_georadius(Execution& execution, Args args) {
  return search_radius(execution, args, false);
}
Reply do_georadius_ro(const Keyspace& keyspace, Args args) {
  return search_radius(keyspace, args, false);
}
Reply do_georadiusbymember(Execution& execution, Args args) {
  return search_radius(execution, args, true);
}
Reply do_georadiusbymember_ro(const Keyspace& keyspace, Args args) {
  return search_radius(keyspace, args, true);
}

// GEOSEARCH key <FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius unit | BYBOX
// width height unit> [options]
Reply do_geosearch(const Keyspace& keyspace, Args args) {
  const auto set = find_typed<SortedSet>(keyspace, args[1]);
  if (!set) return set.error();
  const auto query = parse_search_query(*set, args);
  return query ? found_reply(keyspace, *set, *query) : query.error();
}

// GEOSEARCHSTORE destination source [options of GEOSEARCH] [STOREDIST]
Reply do_geosearchstore(Execution& execution, Args args) {
  const auto set = find_typed<SortedSet>(execution.keyspace(), args[2]);
  if (!set) return set.error();
  const auto query = parse_search_store_query(*set, args);
  if (!query) return query.error();
  return store_found(execution.keyspace(), *set, *query, "geosearchstore");
}

// GEOADD key [NX | XX] [CH] longitude latitude member [longitude latitude member …]. Does the same
// as ZADD with the scores of the places.
Reply do_geoadd(Execution& execution, Args args) {
  std::size_t at = 2;
  bool nx = false;
  bool xx = false;
  for (; at < args.size(); ++at) {
    if (same_word(args[at], "nx")) {
      nx = true;
    } else if (same_word(args[at], "xx")) {
      xx = true;
    } else if (!same_word(args[at], "ch")) {
      break;
    }
  }
  const Args places = args.subspan(at);
  if (places.size() % 3 != 0 || (nx && xx)) return syntax_error();
  std::vector<IntegerText> scores;
  for (std::size_t i = 0; i < places.size(); i += 3) {
    const auto place = parse_place(places.subspan(i));
    if (!place) return place.error();
    scores.emplace_back(static_cast<std::int64_t>(score_of(*place)));
  }
  std::vector<std::string_view> words(args.begin(), args.begin() + static_cast<std::ptrdiff_t>(at));
  for (std::size_t i = 0; i < scores.size(); ++i) {
    words.push_back(scores[i].view());
    words.push_back(places[3 * i + 2]);
  }
  return do_zadd(execution, words);
}

// Replies for each member with make(place), or with `missing`.
template <class Make>
Reply reply_for_places(const Keyspace& keyspace, Args args, const Reply& missing,
                       const Make& make) {
  const auto set = find_typed<SortedSet>(keyspace, args[1]);
  if (!set) return set.error();
  Reply::Array replies;
  for (const std::string_view member : args.subspan(2)) {
    const auto score = *set == nullptr ? std::nullopt : (*set)->score(member);
    replies.push_back(score ? make(place_of(*score)) : missing);
  }
  return Reply::array(std::move(replies));
}

Reply do_geohash(const Keyspace& keyspace, Args args) {
  return reply_for_places(keyspace, args, Reply::null(),
                          [](const Place& place) { return Reply::bulk(geohash_text(place)); });
}

Reply do_geopos(const Keyspace& keyspace, Args args) {
  return reply_for_places(keyspace, args, Reply::null_array(), place_reply);
}

// GEODIST key member member [unit]
Reply do_geodist(const Keyspace& keyspace, Args args) {
  const auto unit = args.size() == 5 ? parse_unit(args[4]) : 1.0;
  if (!unit) return unit.error();
  if (args.size() > 5) return syntax_error();
  const auto set = find_typed<SortedSet>(keyspace, args[1]);
  if (!set) return set.error();
  if (*set == nullptr) return Reply::null();
  const auto from = (*set)->score(args[2]);
  const auto to = (*set)->score(args[3]);
  if (!from || !to) return Reply::null();
  return distance_reply(distance(place_of(*from), place_of(*to)) / *unit);
}

constexpr std::array kGeoRows = with_types(std::array{
    writes("geoadd", -5, kGrows, one_key("RW update"), do_geoadd, "geo", "3.2.0",
           "key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]",
           "Adds one or more members to a geospatial index. The key is created if it doesn't "
           "exist."),
    reads("geodist", -4, kNone, one_key("RO access"), do_geodist, "geo", "3.2.0",
          "key member1 member2 [M | KM | FT | MI]",
          "Returns the distance between two members of a geospatial index."),
    reads("geohash", -2, kNone, one_key("RO access"), do_geohash, "geo", "3.2.0",
          "key [member ...]", "Returns members from a geospatial index as geohash strings."),
    reads("geopos", -2, kNone, one_key("RO access"), do_geopos, "geo", "3.2.0", "key [member ...]",
          "Returns the longitude and latitude of members from a geospatial index."),
    writes("georadius", -6, kGrows | kMovable, kSourceAndStored, do_georadius, "geo", "3.2.0",
           "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] "
           "[COUNT count [ANY]] [ASC | DESC] [STORE key | STOREDIST key]",
           "Queries a geospatial index for members within a distance from a coordinate, optionally "
           "stores the result.",
           Work::kArea),
    reads("georadius_ro", -6, kNone, one_key("RO access"), do_georadius_ro, "geo", "3.2.10",
          "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] "
          "[COUNT count [ANY]] [ASC | DESC]",
          "Returns members from a geospatial index that are within a distance from a coordinate.",
          Work::kArea),
    writes("georadiusbymember", -5, kGrows | kMovable, kSourceAndStored, do_georadiusbymember,
           "geo", "3.2.0",
           "key member radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count "
           "[ANY]] [ASC | DESC] [STORE key | STOREDIST key]",
           "Queries a geospatial index for members within a distance from a member, optionally "
           "stores the result.",
           Work::kArea),
    reads("georadiusbymember_ro", -5, kNone, one_key("RO access"), do_georadiusbymember_ro, "geo",
          "3.2.10",
          "key member radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count "
          "[ANY]] [ASC | DESC]",
          "Returns members from a geospatial index that are within a distance from a member.",
          Work::kArea),
    reads("geosearch", -7, kNone, one_key("RO access"), do_geosearch, "geo", "6.2.0",
          "key <FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius <M | KM | FT | "
          "MI> | BYBOX width height <M | KM | FT | MI>> [ASC | DESC] [COUNT count [ANY]] "
          "[WITHCOORD] [WITHDIST] [WITHHASH]",
          "Queries a geospatial index for members inside an area of a box or a circle.",
          Work::kArea),
    writes(
        "geosearchstore", -8, kGrows, Keys{1, 2, 1, "OW update|RO access"}, do_geosearchstore,
        "geo", "6.2.0",
        "destination source <FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius "
        "<M | KM | FT | MI> | BYBOX width height <M | KM | FT | MI>> [ASC | DESC] [COUNT count "
        "[ANY]] [STOREDIST]",
        "Queries a geospatial index for members inside an area of a box or a circle, optionally "
        "stores the result.",
        Work::kArea),
});

}  // namespace

std::uint64_t count_for_geo_search(const Keyspace& keyspace, Args args) {
  constexpr std::uint64_t kFew = 256;  // not worth parsing the query twice
  const std::string name = lower_case(args[0]);
  const bool is_stored = name == "geosearchstore";
  const SortedSet* set = find_typed<SortedSet>(keyspace, args[is_stored ? 2 : 1]).value_or(nullptr);
  if (set == nullptr) return 0;
  if (set->count() <= kFew) return set->count();
  const auto query = is_stored ? parse_search_store_query(set, args)
                     : name == "geosearch"
                         ? parse_search_query(set, args)
                         : parse_radius_query(set, args, name.contains("bymember"), true);
  if (!query) return 0;
  std::uint64_t count = 0;
  for (const auto& [begin, end] : query->area.scores()) {
    count += set->count_below(end) - set->count_below(begin);
  }
  return count;
}

constinit const std::span<const Command> kGeoCommands = kGeoRows;

}  // namespace holdfast::kv
