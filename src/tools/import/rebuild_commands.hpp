#pragma once

#include <string>

#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::tools::importing {

// Appends commands that give a key the value and the expiry of this entry.
void put_commands(const kv::Entry& entry, std::string& out);

// Writes commands that rebuild the keys of a backup, for `holdfast export`.
class RebuildCommands {
 public:
  // Appends the commands for a pair of a backup to `out`. The pairs must be given in their order,
  // because a large collection consists of several. What the key had before is deleted. Throws
  // std::runtime_error if the value is malformed.
  //
  // The commands for the stream of a feed change nothing where that feed exists. Returns false if
  // there are no such commands for this stream.
  bool put(const kv::Pair& pair, bool is_of_feed, std::string& out);

 private:
  kv::Content part_;
};

}  // namespace holdfast::tools::importing
