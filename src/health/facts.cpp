#include "health/facts.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace holdfast::health {

namespace {

// Given two reports about the same member, returns whether `one` is more complete or more recent.
bool knows_more(const Member& one, const Member& other) {
  const auto rank = [](const Member& member) {
    return std::tuple(member.is_up, member.facts.has_value(), member.is_connected,
                      -static_cast<std::int64_t>(member.silent_ms));
  };
  return rank(one) > rank(other);
}

}  // namespace

void add_script(const ScriptFacts& script, std::vector<ScriptFacts>& all) {
  const auto known = std::ranges::find_if(all, [&](const ScriptFacts& other) {
    return other.script == script.script && other.user == script.user;
  });
  if (known == all.end()) return all.push_back(script);
  known->throttled_ms = std::max(known->throttled_ms, script.throttled_ms);
}

bool BackupFacts::lacks_base() const {
  return base_attempts > 0 || (archived_unix_ms == 0 && on_time_unix_ms != 0);
}

bool BackupFacts::is_archive_failing() const {
  const std::uint64_t excused_ms =
      archived_unix_ms == 0 ? 0 : std::max(on_time_unix_ms, archived_unix_ms) - archived_unix_ms;
  return lag_max_seconds != 0 && lag_seconds > lag_max_seconds + (excused_ms + 999) / 1000;
}

const char* BackupFacts::archive_status() const {
  if (is_archive_failing()) return "failing";
  if (lacks_base()) return "starting";
  return archived_unix_ms == 0 ? "none" : "ok";
}

void Facts::set_figures(NamedNumbers numbers) {
  for_each_field(*this, [&]<class Field>(const char* name, Field& field) {
    if constexpr (std::integral<Field>) {
      if (const auto number = numbers.extract(name)) field = static_cast<Field>(number.mapped());
    }
  });
  figures = std::move(numbers);
}

DataRoom Facts::room_in_memory() const {
  if (tiering.is_on) return {tiering.pinned_bytes, tiering.pinned_bytes_max};
  const std::uint64_t not_counted = memory.evictable_bytes + memory.buffer_bytes;
  return {memory.used_bytes - std::min(memory.used_bytes, not_counted), memory.max_bytes};
}

DataRoom Facts::room_on_disk() const {
  if (!tiering.is_on) return {};
  return {tiering.data_bytes - std::min(tiering.data_bytes, memory.evictable_bytes),
          tiering.data_bytes_max};
}

const Member* View::find(NodeId id) const {
  const auto member = std::ranges::find(members, id, &Member::id);
  return member == members.end() ? nullptr : &*member;
}

View merge(const std::vector<View>& views) {
  View merged = *std::ranges::max_element(views, {}, [](const View& view) {
    return std::pair(view.cluster != 0, view.own().raft.commit_index);
  });
  merged.observer = NodeId();
  for (Member& member : merged.members) {
    Member best = member;
    for (const View& view : views) {
      const Member* seen = view.find(member.id);
      if (seen == nullptr || (view.cluster != merged.cluster && view.cluster != 0)) continue;
      if (view.observer == member.id || knows_more(*seen, best)) best = *seen;
      if (view.observer == member.id) break;
    }
    best.votes = member.votes;
    best.voted = member.voted;
    member = std::move(best);
  }
  return merged;
}

}  // namespace holdfast::health
