#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {

// Pairs that follow each other in a chunk and whose keys are all in one slot.
struct Run {
  std::uint32_t database = 0;
  std::uint16_t slot = 0;
  std::vector<Pair> pairs;
};

// The decoded contents of one chunk.
using ChunkContents =
    std::variant<StateHeader, std::vector<ScriptSource>, std::vector<Session>, std::vector<Run>>;

// Reads the chunks of a state's snapshot in their order, and checks everything that can be checked
// without building the state. It does not notice a key or a session that occurs twice.
class StateReader {
 public:
  // Returns nullopt if `chunk` is malformed or is not the chunk that must come next. The snapshot
  // is useless then. Views in the result point into `chunk`.
  std::optional<ChunkContents> read(std::string_view chunk);
  // Returns true once everything that the header announces has been read.
  bool is_complete() const {
    return has_header_ && scripts_ == header_.scripts && sessions_ == header_.sessions &&
           keys_ == header_.keys && !unfinished_;
  }
  // REQUIRES: the first chunk has been read.
  const StateHeader& header() const { return header_; }

 private:
  std::optional<ChunkContents> read_header(Reader& in);
  std::optional<ChunkContents> read_scripts(Reader& in);
  std::optional<ChunkContents> read_sessions(Reader& in);
  std::optional<ChunkContents> read_runs(std::uint32_t database, Reader& in);
  Run read_run(std::uint32_t database, Reader& in);
  void count(std::uint32_t database, const Pair& pair, Reader& in);

  bool has_header_ = false;
  StateHeader header_;
  std::uint64_t scripts_ = 0;  // read so far; this holds for the next ones as well
  std::uint64_t sessions_ = 0;
  std::uint64_t keys_ = 0;  // including the one of unfinished_

  // The collection whose next piece must come next.
  struct Unfinished {
    std::uint32_t database;
    Type type;
    std::uint32_t piece;
    std::string key;
    std::uint64_t expires_ms;
    std::uint64_t revision;
    bool operator==(const Unfinished&) const = default;
  };
  std::optional<Unfinished> unfinished_;
};

}  // namespace holdfast::kv
