#include <algorithm>
#include <tuple>
#include <utility>

#include "kv/machine/state.hpp"

namespace holdfast::kv {
namespace {

// Reserves no more than this in advance. Otherwise a caller that asks for everything in one chunk
// would reserve too much.
constexpr std::size_t kReservedMax = 1 << 20;
// Room for the last pair, which may end after the requested size. Without this room the whole chunk
// would be copied to a larger buffer.
constexpr std::size_t kReservedExtra = 64 << 10;

std::string new_chunk(ChunkKind kind, std::size_t bytes) {
  std::string chunk;
  chunk.reserve(std::min(bytes, kReservedMax) + kReservedExtra);
  Writer out(chunk);
  put_chunk_kind(kind, out);
  return chunk;
}

std::string new_chunk_of_keys(std::uint32_t database, std::size_t bytes) {
  if (database == 0) return new_chunk(ChunkKind::kKeys, bytes);
  std::string chunk = new_chunk(ChunkKind::kOtherKeys, bytes);
  Writer(chunk).put(database);
  return chunk;
}

std::vector<Revisions> revisions_of(const Databases& databases) {
  std::vector<Revisions> all;
  for (const Keyspace& keyspace : databases) all.push_back(keyspace.revisions());
  return all;
}

std::vector<ScriptSource> sources_of(const State& state) {
  std::vector<ScriptSource> sources;
  for (const auto& [hash, script] : state.scripts.all()) {
    sources.push_back({.used = script.used, .source = script.source});
  }
  for (const auto& [name, library] : state.libraries.all()) {
    sources.push_back({.is_library = true, .used = {}, .source = library->source});
  }
  return sources;
}

// There are few scripts, so their chunks are made at once.
void put_scripts(const std::vector<ScriptSource>& scripts, std::deque<std::string>& chunks) {
  constexpr std::size_t kChunkBytes = 256 << 10;
  bool is_full = true;
  for (const ScriptSource& script : scripts) {
    if (is_full) chunks.push_back(new_chunk(ChunkKind::kScripts, script.source.size()));
    Writer out(chunks.back());
    put_script(script, out);
    is_full = chunks.back().size() >= kChunkBytes;
  }
}

}  // namespace

std::string State::encoded_pops() const {
  std::string bytes;
  if (testimonies.empty() && databases.holds().empty()) return bytes;
  Writer out(bytes);
  testimonies.encode(out);
  out.put_raw(databases.holds().encoded());
  return bytes;
}

void StateMachine::begin_snapshot() {
  State& state = *state_;
  CHECK(!is_inside_entry());
  abandon_snapshot();
  for (std::uint32_t number = 0; number < state.databases.count(); ++number) {
    state.databases[number].stored().begin_snapshot(number);
  }
  state.sessions.begin_snapshot();
  const std::vector<ScriptSource> scripts = sources_of(state);
  Writer out(state.first_chunks.emplace_back());
  put_chunk_kind(ChunkKind::kHeader, out);
  put_header({.applied_index = state.applied_index,
              .cluster_time_ms = state.cluster_time_ms,
              .session_time_ms = state.session_time_ms,
              .last_session_id = state.sessions.last_id(),
              .sessions = state.sessions.size(),
              .keys = state.databases.size(),
              .sources = state.sources,
              .databases = revisions_of(state.databases),
              .rules = state.rules,
              .history = state.history,
              .next_keys = state.next_keys,
              .key_events = state.notifier.setting,
              .scripts = scripts.size(),
              .users = state.users.encoded(),
              .request_limits = state.request_limits,
              .subscribers = state.subscribers.encoded(),
              .import = state.import,
              .feeds = state.feeds.encoded(),
              .caches = state.databases.cache_settings(),
              .declarations = state.declarations.encoded(),
              .renumbered_cluster = state.renumbered_cluster,
              .revision_floor = state.databases.revision_floor(),
              .shards = state.shards.encoded(),
              .runaways = state.script_guard.encoded(state.rules),
              .indexes = state.databases.indexes().encoded(),
              .tiering = state.databases.tiering().encoded(),
              .clock_offset_ms = state.databases[0].clock_offset_ms(),
              .pops = state.encoded_pops()},
             out);
  put_scripts(scripts, state.first_chunks);
}

bool StateMachine::is_taking_snapshot() const {
  return state_->databases.has_snapshot();
}

std::string StateMachine::next_state_chunk(std::size_t bytes) {
  State& state = *state_;
  if (!is_taking_snapshot()) return {};
  if (!state.first_chunks.empty()) {
    std::string chunk = std::move(state.first_chunks.front());
    state.first_chunks.pop_front();
    return chunk;
  }
  if (state.sessions.is_taking_snapshot()) {
    std::string chunk = new_chunk(ChunkKind::kSessions, bytes);
    if (state.sessions.put_snapshot(bytes, chunk)) return chunk;
  }
  while (is_taking_snapshot()) {
    // Begins with the keyspace whose old versions take most memory. A collection must be finished
    // before the next one begins.
    Keyspace& next =
        *std::ranges::max_element(state.databases.activate_all(), {}, [](const Keyspace& keyspace) {
          const KeyspaceSnapshot* snapshot = keyspace.stored().snapshot();
          if (snapshot == nullptr) return std::tuple(false, false, std::size_t{0});
          return std::tuple(snapshot->is_inside_collection(), true, snapshot->bytes_waiting());
        });
    std::string chunk = new_chunk_of_keys(next.stored().snapshot()->database(), bytes);
    if (next.stored().put_snapshot(bytes, chunk, state.snapshot_files)) return chunk;
    next.stored().end_snapshot();
  }
  ColdFiles files = take_snapshot_files();
  abandon_snapshot();
  state.snapshot_files = std::move(files);
  return {};
}

ColdFiles StateMachine::take_snapshot_files() {
  return std::exchange(state_->snapshot_files, {});
}

std::size_t StateMachine::snapshot_bytes_waiting() const {
  std::size_t sum = state_->sessions.snapshot_bytes_waiting();
  for (const std::string& chunk : state_->first_chunks) sum += chunk.size();
  for (const Keyspace& keyspace : state_->databases) {
    if (keyspace.stored().snapshot() != nullptr)
      sum += keyspace.stored().snapshot()->bytes_waiting();
  }
  return sum;
}

void StateMachine::abandon_snapshot() {
  state_->first_chunks.clear();
  state_->snapshot_files.clear();
  state_->sessions.end_snapshot();
  for (Keyspace& keyspace : state_->databases.activate_all()) keyspace.stored().end_snapshot();
}

std::size_t StateMachine::state_bytes() const {
  return state_->databases.bytes() + state_->sessions.bytes() + state_->scripts.bytes() +
         state_->libraries.bytes() + holds().bytes();
}

}  // namespace holdfast::kv
