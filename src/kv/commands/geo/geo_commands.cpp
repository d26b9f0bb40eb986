#include <algorithm>
#include <array>
#include <cstdio>
#include <optional>
#include <string>
#include <vector>

#include "base/integer.hpp"
#include "base/work_meter.hpp"
#include "kv/commands/geo/geo_query.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/floats.hpp"
#include "kv/core/reply_items.hpp"
#include "kv/core/scratch_limit.hpp"
#include "kv/core/text.hpp"
#include "kv/store/typed.hpp"

namespace holdfast::kv {
namespace {

using collection::Direction;
using collection::SortedSet;

Reply distance_reply(double distance) {
  count_work(Effort::kLongFloat);
  std::array<char, 400> text;  // a distance may have 309 digits before the point
  const int size = std::snprintf(text.data(), text.size(), "%.4f", distance);
  return Reply::bulk(std::string(text.data(), static_cast<std::size_t>(size)));
}

Reply place_reply(const Place& place) {
  return Reply::array({{Reply::Decimal{long_double_text(place.longitude)}},
                       {Reply::Decimal{long_double_text(place.latitude)}}});
}

struct Found {
  collection::Text name;  // valid until the set changes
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
                  ScratchLimit::count(ScratchLimit::kElementBytes);
                  found.push_back({member.name, member.score, place, *distance / query.unit});
                }
                return !has_enough();
              });
  }
  constexpr std::uint64_t kAreaWork = 3000;
  keyspace.note_work(kAreaWork + kFindWork * tried);
  if (query.sort != GeoQuery::Sort::kUnsorted) count_sorting(found.size());
  if (query.sort == GeoQuery::Sort::kAscending) {
    std::ranges::stable_sort(found, std::ranges::less{}, &Found::distance);
  } else if (query.sort == GeoQuery::Sort::kDescending) {
    std::ranges::stable_sort(found, std::ranges::greater{}, &Found::distance);
  }
  if (query.count > 0 && found.size() > query.count) {
    found.erase(found.begin() + static_cast<std::ptrdiff_t>(query.count), found.end());
  }
  return found;
}

Reply found_reply(const Keyspace& keyspace, const SortedSet* set, const GeoQuery& query) {
  if (set == nullptr) return Reply::array({});
  ReplyItems items;
  for (const Found& member : search(keyspace, *set, query)) {
    if (!query.with_distance && !query.with_hash && !query.with_place) {
      if (!items.add(member.name.view())) break;
      continue;
    }
    Reply::Array details{Reply::bulk_of(member.name.view())};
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
      ScratchLimit::count(ScratchLimit::kStoredElementBytes + member.name.view().size());
      result.set(member.name.view(), query.stores_distances ? member.distance : member.score);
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
  bool nx = false, xx = false;
  OptionReader in(args.subspan(2));
  while (in.set("nx", nx) || in.set("xx", xx) || in.take("ch")) {
  }
  const Args places = in.rest();
  if (places.size() % 3 != 0 || (nx && xx)) return syntax_error();
  std::vector<IntegerText> scores;
  for (std::size_t i = 0; i < places.size(); i += 3) {
    const auto place = parse_place(places.subspan(i));
    if (!place) return place.error();
    scores.emplace_back(static_cast<std::int64_t>(score_of(*place)));
  }
  std::vector<std::string_view> words(args.begin(), places.begin());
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

std::uint64_t work_in_area(const EstimatedCall& call) {
  const Args args = call.args;
  constexpr std::uint64_t kFew = 256;  // not worth parsing the query twice
  const std::string_view name = call.row.name;
  const bool is_stored = name == "geosearchstore";
  const SortedSet* set =
      find_typed<SortedSet>(call.keyspace, args[is_stored ? 2 : 1]).value_or(nullptr);
  if (set == nullptr) return 0;
  if (set->count() <= kFew) return kFindWork * set->count();
  const auto query = is_stored ? parse_search_store_query(set, args)
                     : name == "geosearch"
                         ? parse_search_query(set, args)
                         : parse_radius_query(set, args, name.contains("bymember"), true);
  if (!query) return 0;
  std::uint64_t count = 0;
  for (const auto& [begin, end] : query->area.scores()) {
    count += set->count_below(end) - set->count_below(begin);
  }
  return kFindWork * count;
}

}  // namespace

// clang-format off
constexpr Command kGeoCommands[] = {
    {.name = "geoadd", .arity = -5, .flags = kGrows, .keys = one_key(Use::kUpdate),
     .run = do_geoadd, .since = "3.2.0",
     .syntax = "key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]",
     .summary = "Stores named places in a sorted set."},
    {.name = "geodist", .arity = -4, .keys = one_key(Use::kRead), .run = do_geodist,
     .since = "3.2.0", .syntax = "key member1 member2 [M | KM | FT | MI]",
     .summary = "Measures how far apart two places are."},
    {.name = "geohash", .arity = -2, .keys = one_key(Use::kRead), .run = do_geohash,
     .since = "3.2.0", .syntax = "key [member ...]",
     .summary = "Tells where places are, in the geohash notation."},
    {.name = "geopos", .arity = -2, .keys = one_key(Use::kRead), .run = do_geopos, .since = "3.2.0",
     .syntax = "key [member ...]", .summary = "Tells where places are, as longitude and latitude."},
    {.name = "georadius", .arity = -6, .flags = kGrows, .keys = kSourceAndStored,
     .run = do_georadius, .work = {work_in_area}, .since = "3.2.0",
     .syntax = "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] "
         "[COUNT count [ANY]] [ASC | DESC] [STORE key | STOREDIST key]",
     .summary = "Finds the places in a circle around a point, and can store them."},
    {.name = "georadius_ro", .arity = -6, .keys = one_key(Use::kRead), .run = do_georadius_ro,
     .work = {work_in_area}, .since = "3.2.10", .syntax = "key longitude latitude radius <M | KM | "
         "FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC]",
     .summary = "Like GEORADIUS, without STORE."},
    {.name = "georadiusbymember", .arity = -5, .flags = kGrows, .keys = kSourceAndStored,
     .run = do_georadiusbymember, .work = {work_in_area}, .since = "3.2.0",
     .syntax = "key member radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT "
         "count [ANY]] [ASC | DESC] [STORE key | STOREDIST key]",
     .summary = "Like GEORADIUS, around a stored place."},
    {.name = "georadiusbymember_ro", .arity = -5, .keys = one_key(Use::kRead),
     .run = do_georadiusbymember_ro, .work = {work_in_area}, .since = "3.2.10",
     .syntax = "key member radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT "
         "count [ANY]] [ASC | DESC]", .summary = "Like GEORADIUSBYMEMBER, without STORE."},
    {.name = "geosearch", .arity = -7, .keys = one_key(Use::kRead), .run = do_geosearch,
     .work = {work_in_area}, .since = "6.2.0", .syntax = "key <FROMMEMBER member | FROMLONLAT "
         "longitude latitude> <BYRADIUS radius <M | KM | FT | MI> | BYBOX width height <M | KM | "
         "FT | MI>> [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]",
     .summary = "Finds the places in a circle or a rectangle."},
    {.name = "geosearchstore", .arity = -8, .flags = kGrows,
     .keys = two_keys(Use::kOverwrite, Use::kRead), .run = do_geosearchstore,
     .work = {work_in_area}, .since = "6.2.0", .syntax = "destination source <FROMMEMBER member | "
         "FROMLONLAT longitude latitude> <BYRADIUS radius <M | KM | FT | MI> | BYBOX width height "
         "<M | KM | FT | MI>> [ASC | DESC] [COUNT count [ANY]] [STOREDIST]",
     .summary = "Like GEOSEARCH, but writes the result to a key."},
};
// clang-format on
extern constexpr Rows kGeoRows{group::kGeo, feature::kCollections, kGeoCommands};

}  // namespace holdfast::kv
