#include "node/moves/index_brake.hpp"

#include <array>

#include "base/patience.hpp"
#include "kv/index/indexer.hpp"
#include "kv/shards/move_records.hpp"

namespace holdfast::node {
namespace {

constexpr std::string_view kAwaitIndexes = "|await-indexes";
constexpr Duration kIndexingPatience = std::chrono::seconds(10);

}  // namespace

IndexBrake::IndexBrake(Context& node, const ShardLinks& links, ShardCalls& calls)
    : node_(node), links_(links), calls_(calls) {
  calls.serve(kAwaitIndexes, [this](kv::Args /*words*/, ShardCalls::Answer answer) {
    questions_.emplace_back(node_.replica.machine().indexer().turn(), std::move(answer));
    node_.has_work = true;
  });
}

// All shards have the same indexes, so this node's own ones tell which keys the target will index.
void IndexBrake::note_sent(std::string_view records) {
  const auto& indexed = node_.replica.machine().indexer().by_database();
  const auto indexes = indexed.find(0);
  if (indexes == indexed.end()) return;
  kv::for_each_moved_key(records, [&](std::string_view key, std::size_t bytes) {
    indexes->second.for_each_covering(key, [&](std::string_view, const kv::QueuedIndex&) {
      sent_work_ += kv::work_of_bytes(bytes);
    });
  });
}

bool IndexBrake::is_engaged() const {
  return sent_work_ >= node_.replica.machine().indexer().backlog_work_max();
}

// An error releases the brake too, because the move has its own timeouts for a target that is down.
void IndexBrake::ask(ShardId target) {
  if (std::exchange(is_asking_, true)) return;
  const auto release = [this](const ShardCalls::Result& /*result*/) {
    sent_work_ = 0;
    is_asking_ = false;
    node_.has_work = true;
  };
  const NodeId peer = links_.contact_of(target);
  if (!peer) return release({});
  calls_.call(peer, std::array{kAwaitIndexes}, stretched(kIndexingPatience), release);
}

void IndexBrake::end_turn() {
  const kv::Indexer& indexer = node_.replica.machine().indexer();
  for (; !questions_.empty(); questions_.pop_front()) {
    const auto& [turn, answer] = questions_.front();
    if (!indexer.have_read({.database = 0, .prefix = std::nullopt}, turn)) return;
    answer(kv::Reply::ok());
  }
}

}  // namespace holdfast::node
