#pragma once

#include <cstdint>
#include <optional>
#include <set>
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
  bool has_stubs = false;  // the values are stubs; see get_stub()
  bool has_parts = false;  // the pieces are stubs; see get_part_stub()
};

// The decoded contents of one chunk.
using ChunkContents = std::variant<StateHeader, std::vector<ScriptSource>, std::vector<Session>,
                                   std::vector<Run>, std::vector<ListedFile>>;

// Reads the chunks of a state's snapshot in their order, and checks everything that can be checked
// without building the state. It does not notice a key or a session that occurs twice.
class StateReader {
 public:
  // The snapshot of a node with data tiering has stubs, and needs that node's cold files. A backup
  // never does.
  enum class Stubs : bool { kRefused, kAccepted };
  explicit StateReader(Stubs stubs = Stubs::kRefused) : stubs_(stubs) {}

  // Whether the chunks so far have a stub, which may be why one was refused.
  bool has_stubs() const { return has_stubs_; }
  // Returns nullopt if `chunk` is malformed or is not the chunk that must come next. The snapshot
  // is useless then. Views in the result point into `chunk`.
  std::optional<ChunkContents> read(std::string_view chunk);
  // Returns true once everything that the header announces has been read.
  bool is_complete() const {
    return has_header_ && scripts_ == header_.scripts && sessions_ == header_.sessions &&
           keys_ == header_.keys && !unfinished_ && unlisted_files_.empty();
  }
  // REQUIRES: the first chunk has been read.
  const StateHeader& header() const { return header_; }

 private:
  std::optional<ChunkContents> read_header(Reader& in);
  std::optional<ChunkContents> read_scripts(Reader& in);
  std::optional<ChunkContents> read_sessions(Reader& in);
  std::optional<ChunkContents> read_runs(std::uint32_t database, Reader& in);
  std::optional<ChunkContents> read_files(Reader& in);
  Run read_run(std::uint32_t database, Reader& in);
  void count(std::uint32_t database, const Pair& pair, Reader& in);

  Stubs stubs_;
  bool has_stubs_ = false;
  std::set<std::uint64_t> unlisted_files_;  // named by stubs, but not yet by a list of files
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
