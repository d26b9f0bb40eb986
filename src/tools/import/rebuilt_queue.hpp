#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tools/import/destination.hpp"
#include "tools/import/dumped_key.hpp"
#include "tools/import/queue_digest.hpp"

namespace holdfast::tools::importing {

// Computes the digest of the list or stream that the commands for one key would build, without
// keeping its elements. It knows the commands of an export and of a translated snapshot.
class RebuiltQueue {
 public:
  // Returns false for all commands of a key that is no list or stream, or that comes in one piece.
  // A ScratchKey must execute those.
  bool take(Args args);
  // Returns the key and forgets it, or returns nullopt if take() has declined it. The result has an
  // error if a command was unknown or malformed.
  std::optional<DumpedKey> finish(std::uint64_t now_ms);

 private:
  // These return false if the command is unknown or malformed.
  bool add(std::string_view name, Args args);
  bool add_part(Args args);
  bool add_to_stream(std::string_view name, Args args);
  bool trim_placeholders(std::uint64_t length);

  std::optional<QueueDigest> digest_;
  collection::Stream groups_;  // the last id and the consumer groups of a stream
  std::uint64_t expires_ms_ = 0;
  bool is_declined_ = false;
  bool has_failed_ = false;
};

}  // namespace holdfast::tools::importing
