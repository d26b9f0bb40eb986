#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "kv/core/batch.hpp"
#include "kv/store/feeds.hpp"
#include "kv/store/notifier.hpp"

namespace holdfast::kv {

// Makes the entries of feeds, in three phases:
//
//  1. While a command runs, the keyspaces report each changed key, even if Redis has no event for
//     that change. The command itself reports the names of its events.
//  2. After the command, end_command() makes an entry for each of these keys, as the key is then.
//  3. After the request, append() adds the entries to the streams. If the request is undone,
//     discard() drops them before that.
//
// All buffers are reused, and are empty between two requests.
class FeedWriter {
 public:
  FeedWriter(Feeds& feeds, Databases& databases) : feeds_(feeds), databases_(databases) {}

  // `key` is nullopt if all keys of the database have changed.
  void note_change(std::uint32_t database, std::optional<std::string_view> key, KeyChange change);
  void note_reset(SlotSpan span);  // all keys of these slots have changed
  void note_event(std::uint32_t database, std::string_view key, std::string_view name);

  // Makes the feed entries for the current command, and returns the work done. Gives up once
  // waiting_bytes() exceeds `bytes_max`. The caller must then undo the request.
  std::uint64_t end_command(std::uint64_t bytes_max = UINT64_MAX);
  // Calls end_command(), appends all pending entries to their streams, and returns the work done.
  // REQUIRES: no keyspace reports changes to this object during the call.
  std::uint64_t append();
  void discard();
  // The total bytes of the entries that wait for append(). The result is equal on all replicas.
  std::size_t waiting_bytes() const { return waiting_bytes_; }

  // An upper bound on the bytes of feed entries that a single-key command with `args` produces.
  std::uint64_t bytes_for(Args args) const;
  // Whether a command with these words may change the stream of a feed.
  bool names_stream(Args args) const;
  // Returns an error if a feed can't append to its stream any more, because the request has changed
  // that key. The caller must then undo the request.
  std::optional<std::string> find_misuse();

 private:
  enum class Kind : std::uint8_t { kOnlyNamed, kWritten, kRemoved, kReset };
  struct Text {  // a part of texts_
    std::size_t begin = 0;
    std::size_t size = 0;
  };
  struct Note {
    std::uint32_t database = 0;
    Kind kind = Kind::kOnlyNamed;
    // The changed key. For kReset, it is the stream of the one feed that is reset, or empty if all
    // feeds of the database are reset.
    Text key = {};
    Text event = {};
    std::uint64_t revision = 0;  // set only for kRemoved
  };
  // The pending entries of one feed, packed for Stream::append_packed(). Their last field, `more`,
  // is added when they are appended.
  struct Waiting {
    std::string bytes;
    std::vector<std::size_t> ends;
    std::uint64_t skipped = 0;  // older entries dropped because of MAXLEN or MAXBYTES
  };

  Text keep(std::string_view text);
  std::string_view view(Text text) const { return {texts_.data() + text.begin, text.size}; }
  bool is_for(const Note& note, std::uint32_t database, std::string_view key) const {
    return note.kind != Kind::kReset && note.database == database && view(note.key) == key;
  }
  // Appends a note for the key and returns it. Returns null if no feed covers the key.
  Note* add_note(std::uint32_t database, std::string_view key);
  std::uint64_t make_entries(const Note& note, std::uint64_t bytes_max);
  void skip_surplus(const Feed& feed, Waiting& waiting);
  void append_to(Feed& feed, const Waiting& waiting);

  Feeds& feeds_;
  Databases& databases_;
  std::vector<Note> notes_;  // the changes of the current command
  std::string texts_;
  std::vector<Waiting> waiting_;           // in the order of feeds_
  std::vector<std::size_t> with_entries_;  // indexes of the non-empty elements of waiting_
  std::size_t waiting_bytes_ = 0;
  std::string entry_;
  // The indexes of the feeds whose stream keys were changed since the last find_misuse().
  std::set<std::size_t> changed_streams_;
};

}  // namespace holdfast::kv
