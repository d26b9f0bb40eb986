#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "tools/import/evidence.hpp"
#include "tools/import/spanning_writes.hpp"
#include "tools/import/step_writer.hpp"
#include "tools/import/target_shards.hpp"

namespace holdfast::tools::importing {

// Sends the writes of one master to all shards, with a StepWriter for each. Every shard stores its
// own position, so after a failure some are ahead. The stream is then repeated from the earliest
// position, and each shard gets only the writes after its own.
//
// A shard has no stream position while it copies a snapshot. Shard 1 is the first to begin copying
// and the last to finish, so if it has a position, all shards have one.
class StoreWriter : public Destination {
 public:
  // `begun` has each shard's reply to IMPORT BEGIN, which lists the source's masters. `master` is
  // an index into that list. `slots` are that master's slots, or empty if it is the only master.
  // With `skips_errors`, a command that fails because of the data is logged and skipped.
  StoreWriter(Environment& environment, TargetShards& shards, const ImportRecords& begun,
              std::size_t master, SlotSet slots, const Target& target, bool skips_errors);

  // Deletes the data that the target has from this master. The commands added until end_copy()
  // rebuild it from `snapshot`.
  void begin_copy(const Position& snapshot, const DatabaseChoice& databases);
  void end_copy(const Position& snapshot);
  // Starts applying the replication stream at `position`.
  // REQUIRES: each shard's stored position is in the same stream, at or after `position`.
  void begin_stream(const Position& position);

  void add(const Place& place, Args args) override;
  // Call this for each command that bypasses add(), so that the user is still warned about commands
  // with keys in several slots.
  void note_request(Args args);
  // Adds the commands that make the target's indexes equal to `wanted`.
  void set_indexes(const kv::IndexDefinitions& wanted, const DatabaseChoice& databases);
  // Groups the commands added since the last call into one write. `offset` is where that write ends
  // in the replication stream.
  void end_write(std::uint64_t offset);
  // Returns when all shards have stored all writes.
  void flush();

  std::vector<Position> positions() const;  // each shard's stored position
  std::uint64_t stored_offset() const;      // the lowest offset in positions()
  // The database that the stream has currently selected.
  std::uint32_t database() const { return database_; }

 private:
  // Filters a command from a Redis Cluster master. Returns false if it was dropped or replaced.
  bool passes_from_cluster(const Place& place, Args args);
  kv::IndexDefinitions present_indexes(std::optional<std::uint32_t> database);
  void drop_indexes(const Place& place);
  void require_own_slot(std::uint64_t slot);
  void flush_slot(const Place& place, std::uint16_t slot, bool in_all_databases);
  void add_to(std::size_t shard, const Place& place, Args args);
  void require_database(std::optional<std::uint32_t> database, std::string_view word);

  TargetShards& shards_;
  SpanningWrites spanning_;
  bool is_streaming_ = false;
  SlotSet slots_;
  std::uint32_t databases_;
  std::deque<StepWriter> writers_;
  std::vector<std::uint64_t> first_offsets_;  // each shard's stored offset when the stream began
  std::uint64_t offset_ = 0;                  // the stream offset at which the next write begins
  std::uint32_t database_ = 0;
};

}  // namespace holdfast::tools::importing
