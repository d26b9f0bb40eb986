#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tools/import/dumped_key.hpp"

namespace holdfast::tools::importing {

// Whether this is a JSON.* command, regardless of whether Holdfast implements it.
bool is_json_command(Args args);

// Reads a replication stream ahead of the import, and lists the keys whose JSON documents must be
// fetched from the source. The fetch happens later than the command that changed the key, so its
// result is useful only if the key has not been renamed or reused in between:
//
//   stream   JSON.SET a   RENAME a b   RPUSH a
//   fetch                                        a is a list, and b has the document
//
// So each Change also records its Fate: what the next non-JSON command does with the key.
class ChangedKeys : public Destination {
 public:
  enum class Fate : std::uint8_t {
    kStays,  // so far, later commands change only the key's document or expiry
    // A command such as `RENAME a b` uses the key's value. That command gets a Change of its own,
    // which fetches the resulting document (here from `b`).
    kIsTaken,
    kIsVacant,  // a later command deletes or replaces the key, or finds it missing
  };
  struct Change {
    std::uint64_t offset = 0;    // the command's offset in the stream
    std::uint32_t database = 0;  // the database that holds the key right after the command
    std::uint32_t keyspace = 0;  // an id of the database's contents, which SWAPDB preserves
    std::string key;
    // True if the Change covers a JSON command. Such a command is withheld from the target, which
    // gets the fetched value instead. Other commands, such as RENAME, are sent unchanged, and need
    // a fetch only if the key holds a JSON document.
    bool is_withheld = false;
    bool covers_later_commands = true;
    Fate fate = Fate::kStays;
    std::optional<DumpedKey> fetched = {};
  };

  // The stream begins in database `selected`. If `only` is set, other databases are ignored. When
  // an import is resumed, shards may skip the commands before offset `new_from`, having received
  // them in the earlier run.
  ChangedKeys(std::uint32_t selected, std::optional<std::uint32_t> only, std::uint64_t new_from);

  void add(const Place& place, Args args) override;

  std::deque<Change>& all() { return changes_; }  // in the order of their commands
  void drop_first();
  // Returns the database that holds the key now, after all SWAPDB commands read so far.
  std::uint32_t database_of(const Change& change) const;
  std::uint64_t count_swaps() const { return swaps_; }

 private:
  using Name = std::pair<std::uint32_t, std::string>;  // a keyspace and a key

  void add_other(const Place& place, const kv::Call& call);
  void note(const Place& place, std::uint32_t database, std::string_view key, bool is_withheld);
  void settle(std::uint32_t database, std::string_view key, Fate fate);

  std::uint32_t selected_;
  std::optional<std::uint32_t> only_;
  std::vector<std::uint32_t> keyspaces_;  // by database
  std::uint64_t swaps_ = 0;
  // Successive commands on a key normally share one Change, and so one fetch. But a Change whose
  // offset is below covering_from_ takes no further commands, because its value may get lost:
  // - After an import is resumed, a shard may skip that earlier part of the stream.
  // - A later FLUSHALL or FLUSHDB may delete the value.
  std::uint64_t covering_from_;
  std::deque<Change> changes_;
  std::map<Name, Change*> latest_;  // each key's last change, while its fate is kStays
};

}  // namespace holdfast::tools::importing
