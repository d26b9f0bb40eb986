#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "tools/import/destination.hpp"
#include "tools/import/value_reader.hpp"

namespace holdfast::tools::importing {

// A key of a snapshot, or one whose value comes from DUMP.
struct StoredKey {
  Place place = {};
  std::string name = {};
  std::uint64_t expires_ms = 0;  // Unix time; zero: never
  unsigned version = 0;          // the RDB format version
};

// The largest key, value and database number in an input, to be checked against the target's
// limits.
struct LargestParts {
  std::string longest_key;
  std::uint64_t longest_value = 0;  // bytes of a string or an element
  std::string place_of_longest_value;
  std::uint64_t highest_database = 0;

  void note_key(std::string_view key) {
    if (key.size() > longest_key.size()) longest_key = key;
  }
};

// Takes the contents of a snapshot.
class SnapshotSink {
 public:
  virtual ~SnapshotSink() = default;
  virtual std::size_t part_bytes() const = 0;  // the size at which a value is split into parts
  // For SELECT, and for the commands that load functions and scripts.
  virtual void add_command(const Place& place, Args args) = 0;
  // Receives a value, or one part of a large value. end_key() is called after the key's last part.
  virtual void add_part(const StoredKey& key, const ValuePart& part) = 0;
  virtual void end_key(const StoredKey& key) = 0;
};

// Whether the input begins like an RDB file, a snapshot of Redis or Valkey.
bool is_snapshot(Input& input);

// Reads an RDB snapshot. Throws TruncatedInput if the input ends early, and Failure on corruption.
class SnapshotReader {
 public:
  // Without a sink, the reader skips the values, and verifies the checksum instead.
  SnapshotReader(Input& input, SnapshotSink* sink, const LeaveOut& leave_out,
                 LargestParts& largest);

  // If set, keys of other databases are neither counted in LargestParts nor reported as
  // unsupported.
  std::optional<std::uint32_t> only_database;
  // If set, this is called for each key that is imported.
  std::function<void(std::uint64_t database, const StoredKey&, const ValueSize&)> note_size;

  // Reads up to the end of the checksum. REQUIRES: is_snapshot(input).
  void read(std::string_view file);
  // Reads a type and a value, as they are in the payload of DUMP.
  void read_dumped(StoredKey key);

  // Whether the snapshot is marked as the beginning of an append-only file.
  bool precedes_commands() const { return precedes_commands_; }
  // The database that is selected at the start of the replication stream that follows the snapshot.
  const std::string& stream_database() const { return stream_database_; }
  Origin origin() const { return origin_; }
  // Returns text for the user that names the snapshot's search indexes, or "" if there are none.
  // This class does not read their definitions.
  const std::string& indexes() const { return indexes_; }

 private:
  void read_records(std::string_view file);
  // Returns false if `opcode` is not a known opcode, and so should be the type byte of a value.
  bool read_opcode(unsigned opcode);
  void read_auxiliary();
  void read_module_data();
  std::string read_key_metadata();
  void read_value(unsigned type);
  void give_command(std::initializer_list<std::string_view> words);
  void leave_out(const std::string& what);

  Input& input_;
  RdbInput in_;
  SnapshotSink* sink_;
  const LeaveOut& leave_out_;
  LargestParts& largest_;
  ValueReader values_;
  StoredKey key_;         // the key being read, filled in as its records arrive
  std::string metadata_;  // the names of the modules that have attached data to key_
  std::string indexes_;
  std::uint64_t database_ = 0;
  Origin origin_ = Origin::kUnknown;
  bool precedes_commands_ = false;
  std::string stream_database_ = "0";
};

}  // namespace holdfast::tools::importing
