#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/machine/state_builder.hpp"
#include "kv/machine/state_machine.hpp"

namespace holdfast::kv {

using Chunks = std::vector<std::string>;

// Takes the remaining chunks of the snapshot in progress.
inline Chunks remaining_chunks(StateMachine& state, std::size_t chunk_bytes) {
  Chunks chunks;
  while (true) {
    chunks.push_back(state.next_state_chunk(chunk_bytes));
    if (chunks.back().empty()) break;
  }
  chunks.pop_back();
  return chunks;
}

inline Chunks snapshot_of(StateMachine& state, std::size_t chunk_bytes = 1 << 16) {
  state.begin_snapshot();
  return remaining_chunks(state, chunk_bytes);
}

// Returns nullopt if a chunk is refused or missing.
inline std::optional<StateMachine> state_from(const Chunks& chunks, Limits limits = {}) {
  StateBuilder builder(limits);
  for (const std::string& chunk : chunks) {
    if (!builder.add(chunk)) return std::nullopt;
  }
  return builder.finish();
}

inline std::optional<std::uint64_t> digest_of(const Chunks& chunks) {
  auto built = state_from(chunks);
  return built ? std::optional(built->digest()) : std::nullopt;
}

inline std::size_t size_of(const Chunks& chunks) {
  std::size_t bytes = 0;
  for (const std::string& chunk : chunks) bytes += chunk.size();
  return bytes;
}

// Takes snapshots of a state while random commands change it. Chunks have random sizes and are
// taken at random times; some snapshots are abandoned. Returns what is wrong with a state that is
// built from a snapshot, or an empty string.
std::string check_random_snapshots(std::uint64_t seed);

}  // namespace holdfast::kv
