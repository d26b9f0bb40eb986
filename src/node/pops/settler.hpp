#pragma once

#include <map>
#include <optional>

#include "frontend/shared/pop_ledger.hpp"
#include "node/pops/note_file.hpp"
#include "node/pops/returns.hpp"
#include "node/pops/witness.hpp"
#include "node/shards/shard_calls.hpp"

namespace holdfast::node {

// Tells the shards what to do with the elements that they hold; see docs/internals/pops.md.
//
// A node settles the pops of its own process, and those of its earlier ones. A leader settles those
// of its removed members, and reminds the nodes of other shards of theirs.
class Settler {
 public:
  struct Evidence {
    frontend::PopLedger& ledger;
    const NoteFile& file;
    Witness& witness;
  };
  struct OtherShards {
    const ShardLinks& links;
    ShardCalls& calls;
    const frontend::Router& router;
  };

  Settler(Context& node, Channels& channels, Evidence evidence, OtherShards shards);

  // Must be called before a client's write is submitted. Settlements then share its log entry, and
  // returned elements are back when it is executed.
  void before_write() {
    if (!deferred_.empty() || !returns_.empty() || evidence_.ledger.has_given_back())
      settle_before_write();
  }
  // Must be called before OwnWrites::end_turn().
  void end_turn(Instant now);
  Instant next_deadline() const;

 private:
  // The state of the settlements that this node sends to one shard.
  struct Line {
    std::size_t under_way = 0;
    std::uint64_t round = 0;  // the last round of Returns that a settlement has had
    Instant retry_at = {};    // for a settlement without a new round
  };

  const kv::Holds& holds() const { return node_.replica.machine().holds(); }
  ShardId own_shard() const;
  void settle_before_write();
  void take_returns();
  void send_returns(Instant now, ShardId shard);
  void void_testimony(Instant now);
  void look_at_holds(Instant now);
  void remind(Instant now, const PopReminder& held);
  void settle_if_decided(Instant now, ShardId shard, const PopReminder& held);
  kv::Settlement own_settlement(ShardId shard) const;
  std::optional<kv::PopNote> last_note_of(Instant now, NodeId holder, std::uint64_t process);
  void send(ShardId shard, kv::Settlement settlement);
  void submit_or_defer(kv::Settlement settlement, OwnWrites::Done done);
  void submit_deferred();

  Context& node_;
  Channels& channels_;
  Evidence evidence_;
  OtherShards shards_;
  OwnWrites::TopicId topic_;
  Returns returns_;
  std::map<ShardId, Line> lines_;
  std::map<ShardId, Instant> give_up_at_;  // for each removed shard that has holds, and is down
  // These settlements return nothing, so they wait for a client's write instead of causing a sync.
  std::map<std::uint64_t, kv::Settlement> deferred_;  // by process
  Instant deferred_until_;
  Instant void_at_;  // void_testimony() does not try again before this
  Instant look_at_;
  std::uint64_t bytes_at_look_ = 0;  // the fewest bytes that were held since the last look
};

// The shard number that this node uses in kv::Pop::node. An unsharded store is the home shard.
ShardId shard_in_pops(const Context& node);

}  // namespace holdfast::node
