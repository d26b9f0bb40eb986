#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::tools::importing {

// Appends commands that give a key the value and the expiry of this entry.
void put_commands(const kv::Entry& entry, std::string& out);

// The fields of the entry that stands in for a pending entry that its stream no longer has.
inline constexpr std::array<std::string_view, 2> kPlaceholderFields{"x", "y"};

// Returns the sorted ids that are pending in any group of the stream, each once.
std::vector<collection::StreamId> pending_ids_of(const collection::Stream& stream);

// Writes the commands for one stream, whose entries may come in parts. XCLAIM can only make an
// entry pending that is in the stream. So each pending id without an entry gets a placeholder,
// which is removed at the end.
class StreamCommands {
 public:
  // `pending` is the result of pending_ids_of() for the whole stream.
  StreamCommands(std::string_view key, std::vector<collection::StreamId> pending)
      : key_(key), pending_(std::move(pending)) {}

  void put_entries(const collection::Stream& part, std::string& out);
  // Writes the counters and the consumer groups of `stream`, and ignores its entries.
  void finish(const collection::Stream& stream, std::string& out);

 private:
  void put_placeholder(std::string& out);

  std::string key_;
  std::vector<collection::StreamId> pending_;
  std::size_t next_pending_ = 0;  // the index of the first id that has not been written yet
  std::uint64_t entries_ = 0;     // without placeholders
  bool has_placeholders_ = false;
  std::vector<collection::StreamId> deleted_;  // the placeholders that follow an entry
};

// Writes commands that rebuild the keys of a backup, for `holdfast export`. The backup is read
// twice: each pair goes to survey() in the first pass, and to put() in the second. The pairs must
// be given in their order, because a large collection consists of several. Both functions throw
// std::runtime_error if a value is malformed.
class RebuildCommands {
 public:
  void survey(std::uint32_t database, const kv::Pair& pair);
  // Appends the commands for a pair to `out`. They first delete what the key had before.
  //
  // The commands for the stream of a feed change nothing where that feed exists. Returns false if
  // there are no such commands for this stream.
  bool put(std::uint32_t database, const kv::Pair& pair, bool is_of_feed, std::string& out);

 private:
  void add_piece(const kv::Pair& pair, bool continues_part);

  // The pending ids of the streams that are written piece by piece, by database and key. A backup
  // has the groups after the entries, but the placeholders must be written among the entries.
  std::map<std::pair<std::uint32_t, std::string>, std::vector<collection::StreamId>> long_streams_;
  std::uint64_t surveyed_bytes_ = 0;  // of the current stream
  kv::Content part_;
  std::optional<StreamCommands> long_stream_;  // set while one of `long_streams_` is written
};

}  // namespace holdfast::tools::importing
