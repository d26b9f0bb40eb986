#include "node/pops/pops.hpp"

#include "base/checksum.hpp"

namespace holdfast::node {
namespace {

std::uint64_t process_of(std::uint64_t seed) {
  return checksum("pops", seed);
}

}  // namespace

Pops::Pops(Context& node, Channels& channels, frontend::PopLedger& ledger,
           Settler::OtherShards shards, std::uint64_t seed)
    : node_(node),
      ledger_(ledger),
      file_(node.environment.map_pop_notes(NoteFile::kBytes), process_of(seed)),
      witness_(node, channels),
      settler_(node, channels, {ledger, file_, witness_}, shards),
      rules_due_(node.now() + node.options.replica.request_timeout) {
  ledger.start(process_of(seed), *this);
  follow_rules(node.now());
}

void Pops::tell(const kv::PopNote& note) {
  witness_.tell(ledger_.process(), NoteFile::shortened(note));
  has_queued_note_ = !node_.outbox.empty();
}

void Pops::end_turn(Instant now) {
  if (!ledger_.is_on()) return;
  settler_.end_turn(now);
  if (now >= log_at_) log_counts(now);
}

Instant Pops::next_deadline() const {
  if (ledger_.rules() == frontend::PopLedger::Rules::kAwaited) return rules_due_;
  return ledger_.is_on() ? settler_.next_deadline() : Instant::max();
}

void Pops::stop() {
  if (ledger_.note().serial != 0) file_.keep_last(ledger_.note());
}

// A node without members or data has other reasons to refuse its clients.
bool Pops::follow_rules(Instant now) {
  using enum frontend::PopLedger::Rules;
  if (kv::has(node_.rules(), kv::feature::kHolds))
    ledger_.set_node(far_node(shard_in_pops(node_), node_.options.id));
  has_caught_up_ = has_caught_up_ || ledger_.is_on() || node_.replica.is_current();
  const bool is_unknown = !has_caught_up_ && !node_.replica.is_receiving_snapshot() &&
                          node_.raft().membership().contains(node_.options.id);
  const auto before = ledger_.rules();
  ledger_.set_rules(!is_unknown ? kKnown : now < rules_due_ ? kAwaited : kOverdue);
  return ledger_.rules() != before;
}

void Pops::log_counts(Instant now) {
  log_at_ = now + std::chrono::seconds(1);
  const kv::Removals removals = node_.replica.status().removals;
  const kv::PopCounts before =
      std::exchange(logged_, {removals.pops_returned, removals.pops_in_doubt});
  if (logged_.returned > before.returned) {
    node_.log(LogLevel::kInfo,
              "popped elements went back to their keys, because their replies were never sent: "
              "returned={}",
              logged_.returned - before.returned);
  }
  if (logged_.in_doubt > before.in_doubt) {
    node_.log(LogLevel::kWarning,
              "a node has ended, and nothing tells whether it has sent the replies to its last "
              "pops. These elements stay popped, so their jobs may be lost: in_doubt={}",
              logged_.in_doubt - before.in_doubt);
  }
}

}  // namespace holdfast::node
