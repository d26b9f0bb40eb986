#include "server/monitoring/prefix_tally.hpp"

#include <algorithm>
#include <ranges>

namespace holdfast::server {

namespace {

constexpr std::size_t kPrefixBytesMax = 100;

// Returns the key up to and including the first colon at or after `from`, or "" if there is none.
std::string_view prefix_of(std::string_view key, std::size_t from) {
  const std::size_t colon = key.substr(0, kPrefixBytesMax).find(':', from);
  return key.substr(0, colon == std::string_view::npos ? 0 : colon + 1);
}

// A part below 5 % of its prefix is probably an id, such as "user:17:".
bool is_large_part(std::uint64_t part_bytes, std::uint64_t prefix_bytes) {
  return part_bytes * 20 >= prefix_bytes;
}

}  // namespace

void PrefixTally::add(std::uint32_t database, std::string_view key, std::uint64_t bytes) {
  const Amount amount{1, bytes};
  total_.add(amount);
  const std::string_view prefix = prefix_of(key, 0);
  Tally* tally = prefixes_.sum_of(std::pair(database, prefix));
  if (tally == nullptr) return;
  tally->add(amount);
  const std::string_view longer = prefix_of(key, prefix.size());
  if (longer.empty()) return;
  if (Amount* part = tally->parts.sum_of(longer)) part->add(amount);
}

PrefixTally::Leaders PrefixTally::leaders() const {
  Leaders leaders;
  for (const auto& prefix : prefixes_.rows()) {
    // During a recount, a prefix may have no keys.
    if (prefix.second.sum.keys > 0) leaders.add(prefix.second.bytes_max(), &prefix);
  }
  return leaders;
}

KeyReport::Prefixes PrefixTally::report() const {
  KeyReport::Prefixes report{.others = total_};
  const Leaders listed = leaders();
  for (const Leaders::Place& place : listed.places()) {
    const auto& [database, text] = place.item->first;
    const Tally& tally = place.item->second.sum;
    Ranking<KeyReport::Prefix, KeyReport::kSubrowsMax> parts;
    for (const auto& [longer, part] : tally.parts.rows()) {
      if (part.sum.keys > 1 && is_large_part(part.sum.bytes, tally.bytes))
        parts.add(part.sum.bytes, {database, longer, part.sum});
    }
    KeyReport::Prefix prefix{database, text, {tally.keys, tally.bytes}};
    for (const auto& part : parts.places()) prefix.parts.push_back(part.item);
    report.largest.push_back(std::move(prefix));
    report.others.keys -= tally.keys;
    report.others.bytes -= tally.bytes;
  }
  return report;
}

bool PrefixTally::is_exact() const {
  const Leaders listed = leaders();
  return std::ranges::all_of(listed.places(), [](const Leaders::Place& place) {
    const Prefixes::Row& prefix = place.item->second;
    const auto is_in_doubt = [&](const Parts::Row& part) {
      return part.missed_bytes_max > 0 && is_large_part(part.bytes_max(), prefix.sum.bytes);
    };
    return prefix.missed_bytes_max == 0 &&
           std::ranges::none_of(prefix.sum.parts.rows() | std::views::values, is_in_doubt);
  });
}

void PrefixTally::begin_recount() {
  total_ = {};
  prefixes_.begin_recount([](Tally& tally) {
    tally.keys = tally.bytes = 0;
    tally.parts.begin_recount([](Amount& part) { part = {}; });
  });
}

}  // namespace holdfast::server
