#include "kv/machine/state_builder.hpp"

#include <algorithm>
#include <utility>

#include "kv/machine/state.hpp"
#include "kv/shard_commands/move_commands.hpp"

namespace holdfast::kv {

StateBuilder::StateBuilder(Limits limits, ColdLoading cold)
    : cold_(cold),
      reader_(cold.storage == nullptr ? StateReader::Stubs::kRefused
                                      : StateReader::Stubs::kAccepted),
      state_(std::make_unique<State>(limits)) {}
StateBuilder::~StateBuilder() = default;
StateBuilder::StateBuilder(StateBuilder&&) noexcept = default;
StateBuilder& StateBuilder::operator=(StateBuilder&&) noexcept = default;

bool StateBuilder::add(std::string_view chunk) {
  if (state_ == nullptr) return false;
  auto contents = reader_.read(chunk);
  const auto load_part = [this](auto&& part) { return load(std::move(part)); };
  const bool good = contents && std::visit(load_part, std::move(*contents)) && maybe_cool();
  if (!good) state_ = nullptr;
  return good;
}

bool StateBuilder::load(StateHeader header) {
  state_->applied_index = header.applied_index;
  state_->cluster_time_ms = header.cluster_time_ms;
  state_->session_time_ms = header.session_time_ms;
  state_->databases.advance(header.cluster_time_ms, 0);
  state_->databases.set_clock_offset(header.clock_offset_ms);
  for (std::uint32_t number = 0; const Revisions& revisions : header.databases) {
    // No real keyspace has had so many changes, and further ones must still fit into an entry.
    if (revisions.last > Entry::kRevisionMax / 2) return false;
    state_->databases[number++].numbering().restore(revisions);
  }
  if (header.revision_floor > Entry::kRevisionMax / 2) return false;
  state_->databases.set_revision_floor(header.revision_floor);
  state_->renumbered_cluster = header.renumbered_cluster;
  state_->sessions.restore_last_id(header.last_session_id);
  state_->sources = std::move(header.sources);
  state_->rules = header.rules;
  state_->databases.set_rules(header.rules);
  state_->scripts.set_rules(header.rules);
  state_->libraries.set_rules(header.rules);
  state_->history = header.history;
  state_->next_keys = header.next_keys;
  state_->notifier.setting = header.key_events;
  state_->request_limits = header.request_limits;
  if (!state_->subscribers.restore(header.subscribers)) return false;
  if (!state_->feeds.restore(header.feeds)) return false;
  state_->feeds.pin_streams(state_->databases);
  if (!state_->declarations.restore(header.declarations)) return false;
  if (!state_->shards.restore(header.shards)) return false;
  if (!state_->script_guard.restore(header.rules, header.runaways)) return false;
  IndexDefinitions indexes;
  if (!indexes.restore(header.indexes)) return false;
  state_->databases.set_indexes(std::move(indexes));
  Tiering tiering;
  if (!tiering.restore(header.tiering)) return false;
  state_->databases.set_tiering(std::move(tiering));
  hide_moving_slots(state_->shards, state_->databases[0]);
  if (Reader in(header.pops); !in.at_end()) {
    state_->testimonies = Testimonies::decode(in);
    if (!in.ok() || !state_->databases.holds().adopt(in.raw(in.remaining()))) return false;
  }
  state_->import = header.import;
  state_->databases.declare(header.caches);
  state_->databases.hold_expiry(header.import.is_active());
  return header.users.empty() || state_->users.restore(header.users);
}

bool StateBuilder::load(const std::vector<ScriptSource>& scripts) {
  return std::ranges::all_of(scripts, [this](const ScriptSource& script) {
    return script.is_library ? state_->libraries.restore(script.source)
                             : state_->scripts.restore(script.source, script.used);
  });
}

bool StateBuilder::load(std::vector<Session> sessions) {
  return std::ranges::all_of(
      sessions, [this](Session& session) { return state_->sessions.restore(std::move(session)); });
}

// Reserves room for every run first, so that its table need not grow step by step.
bool StateBuilder::load(const std::vector<Run>& runs) {
  return std::ranges::all_of(runs, [this](const Run& run) {
    state_->databases[run.database].stored().tables().reserve(run.slot, run.pairs.size());
    return std::ranges::all_of(run.pairs, [&](const Pair& pair) { return load(run, pair); });
  });
}

bool StateBuilder::load(const Run& run, const Pair& pair) {
  if (pair.type != Type::kString && !run.has_stubs) {
    if (type_of(unfinished_) != pair.type) unfinished_ = make_content(pair.type);
    if (!(run.has_parts ? add_part(pair) : add_piece(unfinished_, pair.value))) return false;
    may_cool_unfinished_ = !pair.is_complete && may_have_parts(pair.type) &&
                           has(state_->rules, feature::kParts) &&
                           !state_->feeds.is_stream_anywhere(pair.key);
    if (!pair.is_complete) return true;
    if (is_void(unfinished_)) return false;
  }
  Keyspace& keyspace = state_->databases[run.database];
  if (pair.revision == 0 || pair.revision > keyspace.revision()) return false;
  EntryHandle entry = entry_of(run, pair);
  entry->set_revision(pair.revision);
  return keyspace.stored().restore(run.slot, std::move(entry), state_->rules);
}

bool StateBuilder::add_part(const Pair& pair) {
  Reader in(pair.value);
  const StoredPart part = get_part_stub(pair.type, in);
  const NodeRef stub = part.make_stub(cold_.storage->file(part.record.file));
  return with_sequence(unfinished_, [&](auto& value) { return value.add_stub(stub); });
}

EntryHandle StateBuilder::entry_of(const Run& run, const Pair& pair) {
  if (run.has_stubs) {
    Reader in(pair.value);
    const StoredStub stub = get_stub(pair.type, in);
    const ColdValue value{{cold_.storage->file(stub.file), stub.offset, stub.length}, stub.summary};
    return {pair.key, value, pair.expires_ms};
  }
  if (pair.type == Type::kString) return {pair.key, pair.value, pair.expires_ms};
  return {pair.key, std::exchange(unfinished_, Content()), pair.expires_ms};
}

bool StateBuilder::load(std::vector<ListedFile> files) {
  listed_files_ = std::move(files);
  return true;
}

// Cools down to 7/8 of the limit, so that the batches are not tiny.
bool StateBuilder::maybe_cool() {
  Databases& databases = state_->databases;
  const std::uint64_t bytes_max = cold_.memory.bytes_max;
  const collection::Node* cells = may_cool_unfinished_ ? cells_of(unfinished_) : nullptr;
  const std::uint64_t hot = weight_before(cells, UINT64_MAX) - parts_below(cells).weight;
  if (cold_.storage == nullptr ||
      databases.memory() - databases.cold().saved_memory + hot <= bytes_max)
    return true;
  if (!databases.tiering().is_on) {
    if (!cold_.cools_without_tiering && !reader_.has_stubs()) return true;
    databases.set_tiering({.is_on = true});
    is_tiering_temporary_ = true;
  }
  const auto saved = [&] {
    return databases.cold().saved_memory + databases.cold().keys +
           parts_below(cells_of(unfinished_)).weight;
  };
  const std::uint64_t saved_before = saved();
  auto cooled = state_->cooler.cool_now(*cold_.storage, bytes_max - bytes_max / 8);
  if (cooled && hot > bytes_max / 8) cooled = state_->cooler.cool_now(*cold_.storage, unfinished_);
  has_cooled_ |= saved() > saved_before;
  if (cooled) return true;
  // A node must start on a full disk, so that keys can be deleted.
  if (bytes_max < cold_.memory.uncooled_bytes_max) {
    cold_.memory.bytes_max = cold_.memory.uncooled_bytes_max;
    return maybe_cool();
  }
  cooling_failure_ = cooled.error();
  return false;
}

std::optional<StateMachine> StateBuilder::finish() {
  auto state = std::exchange(state_, nullptr);
  if (state == nullptr || !reader_.is_complete()) return std::nullopt;
  if (is_tiering_temporary_) state->databases.set_tiering({});
  return StateMachine(std::move(state));
}

}  // namespace holdfast::kv
