#include "kv/store/notifier.hpp"

#include "base/work_meter.hpp"
#include "kv/store/apply_events.hpp"
#include "kv/store/feed_writer.hpp"

namespace holdfast::kv {
namespace {

// In the order in which Redis shows them. 'A' stands for the first kInAll letters.
constexpr std::string_view kLetters = "g$lshzxetdnKE";
constexpr std::size_t kInAll = 10;
constexpr std::uint32_t kAll = (1u << kInAll) - 1;

}  // namespace

std::optional<EventSetting> EventSetting::parse(std::string_view letters) {
  EventSetting setting;
  for (const char letter : letters) {
    const std::size_t at = kLetters.find(letter);
    if (letter != 'A' && at == std::string_view::npos) return std::nullopt;
    setting.bits_ |= letter == 'A' ? kAll : 1u << at;
  }
  return setting;
}

std::optional<EventSetting> EventSetting::from_bits(std::uint32_t bits) {
  if (bits >> kLetters.size() != 0) return std::nullopt;
  EventSetting setting;
  setting.bits_ = bits;
  return setting;
}

std::string EventSetting::letters() const {
  const bool has_all = (bits_ & kAll) == kAll;
  std::string text = has_all ? "A" : "";
  for (std::size_t at = has_all ? kInAll : 0; at < kLetters.size(); ++at) {
    if ((bits_ >> at & 1) != 0) text += kLetters[at];
  }
  return text;
}

bool EventSetting::has(char letter) const {
  return (bits_ >> kLetters.find(letter) & 1) != 0;
}

void Notifier::published(std::string_view channel, std::string_view text, bool is_sharded) const {
  if (held != nullptr) held->count_message(channel.size() + text.size());
  if (events->interest.messages || published_count != nullptr) deliver(channel, text, is_sharded);
}

void Notifier::deliver(std::string_view channel, std::string_view text, bool is_sharded) const {
  if (held != nullptr) return held->add_message(channel, text, is_sharded, position);
  const bool is_for_all = published_count != nullptr && !is_sharded && !is_event_channel(channel);
  events->published(origin,
                    {channel, text, is_sharded, position, is_for_all ? ++*published_count : 0});
}

void Notifier::changed(std::optional<std::string_view> key) const {
  if (events == nullptr || !events->interest.changes) return;
  held != nullptr ? held->add_change(key) : events->changed(origin, key);
}

void Notifier::feed_change(std::uint32_t database, std::optional<std::string_view> key,
                           KeyChange change) const {
  feed_writer->note_change(database, key, change);
}

void Notifier::feed_event(std::uint32_t database, std::string_view key,
                          std::string_view name) const {
  feed_writer->note_event(database, key, name);
}

void Notifier::publish_event(EventClass kind, std::string_view name, std::uint32_t database,
                             std::string_view key) const {
  if (events == nullptr || !setting.has(kind)) return;
  count_work(Effort::kEvent);
  if (held != nullptr) held->count_message(2 * (name.size() + key.size()));
  if (!events->interest.messages) return;
  const auto channel = [&](const char* prefix, std::string_view end) {
    return prefix + std::to_string(database) + "__:" + std::string(end);
  };
  if (setting.has('K')) deliver(channel("__keyspace@", key), name, false);
  if (setting.has('E')) deliver(channel("__keyevent@", name), key, false);
}

}  // namespace holdfast::kv
