#pragma once

#include "node/pops/settler.hpp"

namespace holdfast::node {

// Owns the components that return a popped element if its reply was not sent; see
// docs/internals/pops.md.
class Pops final : private frontend::PopLedger::Notes {
 public:
  Pops(Context& node, Channels& channels, frontend::PopLedger& ledger, Settler::OtherShards shards,
       std::uint64_t seed);

  Settler& settler() { return settler_; }
  // Sends the queued notes. Must be called before messages that may contain pops are sent.
  void flush() override {
    if (std::exchange(has_queued_note_, false))
      node_.environment.send(std::exchange(node_.outbox, {}));
  }
  // Must be called after entries were applied. Returns true if PopLedger::rules() has changed.
  bool follow_rules(Instant now);
  // Must be called before OwnWrites::end_turn().
  void end_turn(Instant now);
  Instant next_deadline() const;
  // Must be called when all connections to clients are closed.
  void stop();

 private:
  void keep(const kv::PopNote& note) override { file_.keep(note); }
  void tell(const kv::PopNote& note) override;
  void log_counts(Instant now);

  Context& node_;
  frontend::PopLedger& ledger_;
  NoteFile file_;
  Witness witness_;
  Settler settler_;
  bool has_queued_note_ = false;
  bool has_caught_up_ = false;  // since the start
  const Instant rules_due_;
  kv::PopCounts logged_;
  Instant log_at_;
};

}  // namespace holdfast::node
