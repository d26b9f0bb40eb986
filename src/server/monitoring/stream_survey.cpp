#include "server/monitoring/stream_survey.hpp"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "base/integer.hpp"
#include "kv/store/keyspace.hpp"
#include "kv/store/loaded_values.hpp"

namespace holdfast::server {

namespace {

// Returns null unless the entry is a stream that is in memory, if only as a copy of a cold value.
const collection::Stream* stream_in_memory(const kv::Entry* entry) {
  if (entry == nullptr || entry->type() != kv::Type::kStream) return nullptr;
  const kv::LoadedValues::WithoutDisk without_disk;
  return entry->is_readable() ? kv::find_in<collection::Stream>(entry->content()) : nullptr;
}

// Returns the figures of a group, without its name.
KeyReport::Group figures_of(const collection::Stream& stream,
                            const collection::ConsumerGroup& group) {
  // Within a part on the disk, the position follows from the group's own count if it has one.
  const collection::CellRange bounds = stream.bounds_after(group.last_delivered);
  const std::uint64_t removed = stream.entries_added - stream.count();
  const std::uint64_t delivered =
      std::clamp(minus_or_zero(group.entries_read.value_or(0), removed), bounds.begin, bounds.end);
  return {{}, stream.count() - delivered, group.pending(), group.consumers()};
}

}  // namespace

void StreamSurvey::add(std::uint32_t database, const kv::Entry& entry, bool shows_groups) {
  const collection::Stream* stream = shows_groups ? stream_in_memory(&entry) : nullptr;
  Stream noted{database, std::string(entry.key()), shows_groups};
  if (stream == nullptr || stream->groups.empty())
    return longest_.add(entry.count(), std::move(noted));
  unexamined_.push_back({std::move(noted), entry.count(), stream->groups, stream->groups.begin()});
}

void StreamSurvey::advance(const kv::StateMachine& machine, std::size_t groups_max) {
  auto& [noted, length, groups, next] = unexamined_.back();
  if (const auto* stream = stream_in_memory(machine.keyspace(noted.database).find(noted.key))) {
    for (std::size_t count = 0; next != groups.end(); ++next) {
      if (++count > groups_max) return;
      const auto& [name, group] = *next;
      const std::uint64_t backlog = figures_of(*stream, group).backlog();
      if (noted.groups.admits(backlog)) noted.groups.add(backlog, name);
    }
  }
  const auto& ranked = noted.groups.places();
  if (!ranked.empty() && ranked.front().measure > 0)
    most_behind_.add(ranked.front().measure, noted);
  longest_.add(length, std::move(noted));
  unexamined_.pop_back();
}

std::vector<KeyReport::Key> StreamSurvey::report(const kv::StateMachine& machine) const {
  std::vector<KeyReport::Key> keys;
  std::set<std::pair<std::uint32_t, std::string_view>> listed;
  for (const auto* ranking : {&longest_, &most_behind_}) {
    for (const auto& [measure, stream] : ranking->places()) {
      if (!listed.emplace(stream.database, stream.key).second) continue;
      if (auto key = look_up(machine, stream)) keys.push_back(std::move(*key));
    }
  }
  std::ranges::stable_sort(keys, std::greater(), [](const KeyReport::Key& key) {
    return std::pair(key.groups.empty() ? 0 : key.groups.front().backlog(), key.length);
  });
  return keys;
}

// Returns nullopt if the stream is gone.
std::optional<KeyReport::Key> StreamSurvey::look_up(const kv::StateMachine& machine,
                                                    const Stream& stream) {
  const kv::Entry* entry = machine.keyspace(stream.database).find(stream.key);
  if (entry == nullptr || entry->type() != kv::Type::kStream) return std::nullopt;
  KeyReport::Key key = KeyReport::Key::of(stream.database, *entry);
  key.length = entry->count();
  if (!stream.shows_groups) return key;
  const collection::Stream* value = stream_in_memory(entry);
  key.is_cold = value == nullptr;
  if (key.is_cold) return key;
  key.group_count = value->groups.size();
  for (const auto& [backlog, name] : stream.groups.places()) {
    const collection::ConsumerGroup* group = value->groups.find(name);
    if (group == nullptr) continue;
    key.groups.push_back(figures_of(*value, *group));
    key.groups.back().name = KeyReport::shown_name(name);
  }
  std::ranges::stable_sort(key.groups, std::greater(), &KeyReport::Group::backlog);
  return key;
}

}  // namespace holdfast::server
