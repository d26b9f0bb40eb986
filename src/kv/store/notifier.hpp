#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "kv/core/batch.hpp"
#include "kv/core/reply.hpp"
#include "kv/store/held_notices.hpp"
#include "script/commands.hpp"

namespace holdfast::kv {

class ApplyEvents;
class FeedWriter;

// kWrittenAgain: the same step has changed the key before.
enum class KeyChange : std::uint8_t { kWritten, kWrittenAgain, kRemoved };

// The classes of keyspace events that Holdfast has, by the letters of Redis.
enum class EventClass : char {
  kGeneric = 'g',
  kString = '$',
  kList = 'l',
  kSet = 's',
  kHash = 'h',
  kSortedSet = 'z',
  kStream = 't',
  kModule = 'd',  // documents and filters
  kExpired = 'x',
  kEvicted = 'e',
  kNew = 'n'
};

// The setting notify-keyspace-events: which events are published, and to which channels.
class EventSetting {
 public:
  // Returns nullopt if a letter is unknown. 'm' counts as unknown, because reads leave no trace in
  // the log and so could not be reported at all nodes.
  static std::optional<EventSetting> parse(std::string_view letters);
  // The letters in the order in which Redis shows them.
  std::string letters() const;

  bool has(char letter) const;
  bool has(EventClass events) const { return has(static_cast<char>(events)); }
  bool is_off() const { return bits_ == 0; }

  // For snapshots and digests.
  std::uint32_t bits() const { return bits_; }
  static std::optional<EventSetting> from_bits(std::uint32_t bits);

 private:
  std::uint32_t bits_ = 0;  // bit n: has the letter n of kLetters
};

// Whether this is a channel of keyspace events, or a pattern for some. Events are not broadcast
// to other shards; see frontend/compat/mirror.hpp.
inline bool is_event_channel(std::string_view channel) {
  return channel.starts_with("__keyspace@") || channel.starts_with("__keyevent@") ||
         channel.starts_with("__key*");
}

// The node whose client sent a command, and the epoch of this node to which it belongs; see
// CommandBatch. Zero if no command caused an event, because a key has expired.
struct Origin {
  NodeId source;
  Index epoch;
};

// Reports what happens to keys and channels while a log entry is applied, to the ApplyEvents of
// that entry. All replicas report the same in the same order.
class Notifier {
 public:
  // A message was published. REQUIRES: is called while an entry is applied.
  void published(std::string_view channel, std::string_view text, bool is_sharded) const;
  // The key may have another value or expiry now. nullopt: this holds for all keys.
  void changed(std::optional<std::string_view> key) const;
  // The same from a keyspace. Only feeds need a change that is repeated within a step.
  void changed(std::uint32_t database, std::optional<std::string_view> key,
               KeyChange change) const {
    if (change != KeyChange::kWrittenAgain) changed(key);
    if (feed_writer != nullptr) feed_change(database, key, change);
  }
  // Something with a name of Redis happened to a key, for example "set" or "expired".
  void happened(EventClass kind, std::string_view name, std::uint32_t database,
                std::string_view key) const {
    if (feed_writer != nullptr) feed_event(database, key, name);
    if (!setting.is_off()) publish_event(kind, name, database, key);
  }

  EventSetting setting;           // part of the replicated state
  ApplyEvents* events = nullptr;  // null between two entries
  Origin origin;                  // of the command that is being executed
  // While a transaction is executed, the number of its current command, from zero. A client that
  // subscribes within its transaction gets only the messages of later commands.
  std::size_t position = 0;
  HeldNotices* held = nullptr;        // takes messages and changes while a request may be undone
  FeedWriter* feed_writer = nullptr;  // null if there are no feeds
  // Numbers the messages that go to all shards; see Message::number. Null without shards.
  std::uint64_t* published_count = nullptr;

 private:
  void feed_change(std::uint32_t database, std::optional<std::string_view> key,
                   KeyChange change) const;
  void feed_event(std::uint32_t database, std::string_view key, std::string_view name) const;
  void deliver(std::string_view channel, std::string_view text, bool is_sharded) const;
  void publish_event(EventClass kind, std::string_view name, std::uint32_t database,
                     std::string_view key) const;
};

}  // namespace holdfast::kv
