#pragma once

#include <cstdint>
#include <functional>

#include "tools/import/changed_keys.hpp"
#include "tools/import/command_reader.hpp"
#include "tools/import/store_writer.hpp"

namespace holdfast::tools::importing {

// Replaces each JSON command in a replication stream with the key's current value, fetched from the
// source. The command is not replayed, because its effect depends on which JSON module the source
// runs. The value is stored atomically with the stream position, so a later run can resume there.
class FetchedDocuments : public Destination {
 public:
  // The connections to the source's master.
  struct Links {
    ReplicaLink& stream;
    Link& queries;
    std::function<void()> while_waiting;  // may throw LinkLost
  };

  // Whether the server allows the commands that fetch a key, such as DUMP.
  static bool is_allowed(Link& server);

  // Non-JSON commands go to `next`, and fetched values to `writer`. The stream starts at `begin`.
  //
  // A fetched value may already include writes that come later in the stream. So each fetch raises
  // `foreseen` to a stream offset that is at or after all those writes.
  FetchedDocuments(Environment& environment, Links links, Destination& next, StoreWriter& writer,
                   const Target& target, const Options& options, const Position& begin,
                   std::uint64_t& foreseen);

  // Call this with all bytes taken from the stream, before passing their commands to add().
  void preview(std::string_view bytes);
  // May throw LinkLost, even after a part of a transaction has been passed on.
  void add(const Place& place, Args args) override;

 private:
  using Change = ChangedKeys::Change;

  void fetch_first_changes();
  void leave_other_types(std::vector<Change*>& changes);
  void read_up_to_present();
  void apply(const Place& place, Args command, const Change& change);

  Links links_;
  Destination& next_;
  StoreWriter& writer_;
  DatabaseChoice databases_;
  Translator values_;
  KeyReader reader_;
  ChangedKeys changes_;
  CommandReader lookahead_;
  Position read_;  // how far `lookahead_` has read the stream
  // How many bytes `lookahead_` has read beyond those that were passed to preview().
  std::uint64_t ahead_ = 0;
  std::uint64_t& foreseen_;
};

}  // namespace holdfast::tools::importing
