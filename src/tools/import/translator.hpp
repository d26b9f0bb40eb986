#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "tools/import/destination.hpp"
#include "tools/import/filters.hpp"
#include "tools/import/snapshot_reader.hpp"

namespace holdfast::tools::importing {

// Translates Redis's data (snapshot keys and logged commands) into commands that Holdfast accepts.
// It rewrites Redis's internal forms of commands, and splits values that are too large for one
// command.
class Translator : public Destination, public SnapshotSink {
 public:
  Translator(Environment& environment, Destination& next, const Target& target, LeaveOut leave_out,
             OneDatabase database = OneDatabase())
      : environment_(environment),
        next_(next),
        target_(target),
        leave_out_(std::move(leave_out)),
        database_(database) {
    database_.begin(next_);
  }

  bool warns_of_rounding = true;

  void add(const Place& place, Args args) override;
  // Adds a key with the payload of DUMP. Returns false if its checksum is wrong.
  bool add_dumped(StoredKey key, std::string_view payload);
  // Sends the current batch of keys. If a large value has been sent only in part, deletes its key
  // from the target.
  void flush();
  // Whether the input's current database is one that is imported.
  bool is_selected() const { return database_.is_selected(); }

  std::size_t part_bytes() const override;
  void add_command(const Place& place, Args args) override { add(place, args); }
  void add_part(const StoredKey& key, const ValuePart& part) override;
  void end_key(const StoredKey& key) override;

 private:
  void send_keys();
  void add_value(const StoredKey& key, const ValuePart& part);
  void add_as_plain_commands(const StoredKey& key, const ValuePart& part);
  void add_unknown(const Place& place, Args args);
  void add_index(const Place& place, Args args);
  void add_document(const Place& place, Args args);
  void add_filter_chunk(const Place& place, Args args);
  void add_trimming(const Place& place, Args args);
  void add_field_expiry(const Place& place, const kv::Call& call);
  bool add_restore(const Place& place, const kv::Call& call);
  bool add_in_parts(const Place& place, const kv::Call& call);

  Environment& environment_;
  Destination& next_;
  Target target_;
  LeaveOut leave_out_;
  OneDatabase database_;
  // The batch for the next IMPORT RESTORE. `words` holds the name, expiry and value of each key,
  // serialized with the Writer of base/codec.hpp.
  struct WaitingKeys {
    Place place = {};
    unsigned version = 0;
    std::string words = {};
    std::uint64_t bytes = 0;  // without compression
  } keys_;
  std::optional<std::string> unfinished_key_;  // a key whose value is only partly sent
  std::set<std::string> rounded_keys_;  // keys with a rounding warning, so that each gets only one
};

}  // namespace holdfast::tools::importing
