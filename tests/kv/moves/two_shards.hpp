#pragma once

#include <optional>
#include <string>

#include "kv/machine.hpp"
#include "kv/shard_commands/shard_commands.hpp"
#include "kv/shards/move_entries.hpp"
#include "kv/shards/shard_state.hpp"
#include "kv/shards/slot_copier.hpp"
#include "kv/snapshots.hpp"
#include "kv/store/moving_keys.hpp"

namespace holdfast::kv {

// The state machines of two shards, set up to move the slot of the hash tag {m} to the second
// shard. The methods produce the log entries that the two leaders would propose during the move.
class TwoShards {
 public:
  static constexpr ShardId kTarget{2};

  explicit TwoShards(std::uint32_t rules = kRules) {
    const auto group = [](std::uint64_t id) {
      return ShardGroup{id, id, {{NodeId(1), "peer:1", "client:1", "shard:1"}}}.encoded();
    };
    const std::string slot = std::to_string(span.first), meet(kMeetShard);
    source.raise_rules(rules);
    target.raise_rules(rules);
    EXPECT_EQ(source.run({meet, "1", group(1), "2", group(2)}), kOk);
    EXPECT_EQ(target.run({meet, "2", group(2), "1", group(1)}), kOk);
    EXPECT_FALSE(source.run({std::string(kPlanMoves), "100", "1000", slot, slot, "2"}).is_error());
    EXPECT_EQ(target.run({std::string(kCopyCatalog), source.state().catalog()}), kOk);
  }

  Reply start() {
    Reply reply = source.run(move_words(StartMove{span, kTarget}));
    if (reply.is_error()) return reply;
    step = source.state().applied_index();
    chunks_ = 0;
    copier.emplace(span);
    keys().watch([this](auto key, auto bytes) { copier->note_change(key, bytes); });
    return reply;
  }
  Words begin() {
    return move_words(
        BeginMove{{kHomeShard, step, 0}, 1, span, source.state().rules(), source.now_ms});
  }
  // Returns the command that carries the next chunk, or no words if the copy round is complete.
  Words next_chunk(std::size_t bytes) {
    const std::string records = copier->next_chunk(keys(), source.state().kept_scripts(), bytes);
    sent_bytes += records.size();
    return records.empty() ? Words() : move_words(StageMove{next_id(), revisions(), records});
  }
  // Sends all data that the target still lacks. Returns the target's first error, or OK.
  Reply copy(std::size_t bytes = 1 << 16) {
    for (int round = 0; round < 2; ++round) {
      for (Words chunk = next_chunk(bytes); !chunk.empty(); chunk = next_chunk(bytes)) {
        if (Reply reply = target.run(chunk); reply.is_error()) return reply;
      }
      copier->begin_round();
    }
    return kOk;
  }
  Words seal() {
    sealed_ms_ = target.now_ms;
    return move_words(SealMove{next_id(), revisions(), size_of_slots(keys(), SlotSet(span)),
                               source.state().metadata_of(span)});
  }
  Reply release() { return source.run(move_words(ReleaseMove{step, sealed_ms_, span, kTarget})); }
  Reply activate() {
    std::string map;
    Writer out(map);
    source.state().shards().slots.encode(out);
    return target.run({std::string(kLearnSlots), map});
  }

  // Simulates a restart by saving and loading a snapshot. Returns false if that changes the state.
  static bool restart(Machine& machine) {
    auto built = state_from(snapshot_of(machine.state()));
    if (!built || built->digest() != machine.state().digest()) return false;
    machine.state() = std::move(*built);
    return true;
  }
  const Keyspace& keys() { return source.state().keyspace(0); }

  const SlotSpan span{key_slot("m"), key_slot("m")};
  Machine source, target;
  Index step;
  std::optional<SlotCopier> copier;
  std::size_t sent_bytes = 0;

 private:
  ChunkId next_id() { return {kHomeShard, step, ++chunks_}; }
  MovedRevisions revisions() { return {keys().revision(), keys().revisions().all_changed}; }

  std::uint64_t chunks_ = 0;
  std::uint64_t sealed_ms_ = 0;
};

}  // namespace holdfast::kv
