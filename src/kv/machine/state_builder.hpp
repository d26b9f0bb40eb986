#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "kv/machine/state_machine.hpp"
#include "kv/machine/state_reader.hpp"

namespace holdfast::kv {

// Builds a state from the chunks of a snapshot, added in their order. The new state equals the
// original one, including its digest. Chunks are validated, and memory is allocated only for what
// they contain, not for what they announce.
class StateBuilder {
 public:
  explicit StateBuilder(Limits limits = {});
  ~StateBuilder();
  StateBuilder(StateBuilder&&) noexcept;
  StateBuilder& operator=(StateBuilder&&) noexcept;

  // Returns false if the chunk is malformed or is not the one that must come next. Nothing can be
  // built after that.
  bool add(std::string_view chunk);
  // Returns nullopt if chunks are missing or one was refused. The builder cannot be used after
  // that.
  std::optional<StateMachine> finish();

 private:
  bool load(StateHeader header);
  bool load(const std::vector<ScriptSource>& scripts);
  bool load(std::vector<Session> sessions);
  bool load(const std::vector<Run>& runs);
  bool load(const Run& run, const Pair& pair);

  StateReader reader_;
  std::unique_ptr<State> state_;  // null after a refused chunk and after finish()
  Content unfinished_;            // the first pieces of the collection that the next one continues
};

}  // namespace holdfast::kv
