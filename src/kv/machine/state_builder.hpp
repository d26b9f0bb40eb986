#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "kv/cold/cold_storage.hpp"
#include "kv/machine/state_machine.hpp"
#include "kv/machine/state_reader.hpp"

namespace holdfast::kv {

// The memory that the keys may take while a snapshot is loaded with data tiering.
struct LoadingMemory {
  std::uint64_t bytes_max = UINT64_MAX;  // values are cooled above this
  std::uint64_t uncooled_bytes_max = 0;  // if that fails, the load goes on up to this
};

// Lets a StateBuilder take stubs, and cool values while it loads.
struct ColdLoading {
  ColdStorage* storage = nullptr;  // null: all values must be in the chunks, and stay in memory
  LoadingMemory memory = {};
  // Values are cooled even if data tiering is off in the snapshot.
  bool cools_without_tiering = false;
};

// Builds a state from the chunks of a snapshot, added in their order. The new state equals the
// original one, including its digest. Chunks are validated, and memory is allocated only for what
// they contain, not for what they announce.
class StateBuilder {
 public:
  explicit StateBuilder(Limits limits = {}, ColdLoading cold = {});
  ~StateBuilder();
  StateBuilder(StateBuilder&&) noexcept;
  StateBuilder& operator=(StateBuilder&&) noexcept;

  // Returns false if the chunk is malformed or is not the one that must come next. Nothing can be
  // built after that.
  bool add(std::string_view chunk);
  // Returns nullopt if chunks are missing or one was refused. The builder cannot be used after
  // that.
  std::optional<StateMachine> finish();

  // If add() has refused a chunk because values could not be cooled, this says why.
  const std::string& cooling_failure() const { return cooling_failure_; }
  bool has_cooled() const { return has_cooled_; }
  bool has_stubs() const { return reader_.has_stubs(); }
  const std::vector<ListedFile>& listed_files() const { return listed_files_; }

 private:
  bool load(StateHeader header);
  bool load(const std::vector<ScriptSource>& scripts);
  bool load(std::vector<Session> sessions);
  bool load(const std::vector<Run>& runs);
  bool load(const Run& run, const Pair& pair);
  bool load(std::vector<ListedFile> files);
  bool add_part(const Pair& pair);
  EntryHandle entry_of(const Run& run, const Pair& pair);
  bool maybe_cool();

  ColdLoading cold_;
  bool has_cooled_ = false;
  bool may_cool_unfinished_ = false;
  bool is_tiering_temporary_ = false;  // see ColdLoading::cools_without_tiering
  std::string cooling_failure_;
  std::vector<ListedFile> listed_files_;
  StateReader reader_;
  std::unique_ptr<State> state_;  // null after a refused chunk and after finish()
  Content unfinished_;            // the first pieces of the collection that the next one continues
};

}  // namespace holdfast::kv
