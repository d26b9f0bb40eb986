#pragma once

#include <map>
#include <set>
#include <vector>

#include "frontend/core/sentinel_view.hpp"
#include "node/exchange/peer_questions.hpp"

namespace holdfast::node {

// The port at which a node speaks the protocol of Redis Sentinel.
//
// It reuses the connection code of the data port, with separate settings, commands, channels and
// clients. Its connections see an empty state machine, and can submit neither reads nor writes.
class Sentinel final : private frontend::LocalReplica {
 public:
  // REQUIRES: the arguments outlive this object.
  Sentinel(Context& node, const frontend::DataPort& data, PeerQuestions& questions);

  Clients& clients() { return clients_; }
  void options_changed();
  // Publishes what has changed in the cluster since the last call.
  void publish_changes(Instant now);
  void end_turn(Instant now);
  Instant next_deadline() const;

 private:
  struct Announcement {
    std::vector<frontend::SentinelEvent> events;
    std::set<std::uint64_t> clients;
  };

  void plan_announcements(Instant now, const frontend::SentinelView& view);
  void announce_what_is_due(Instant now);

  void submit(replica::RequestKey key, const frontend::Request& request) override;
  std::optional<kv::Reply> read_at_once(const kv::Call& /*call*/) override { return std::nullopt; }
  bool can_log_reads() const override { return false; }
  void cancel_write(replica::RequestKey /*key*/) override {}
  replica::Status status() const override { return node_.replica.status(); }
  std::uint64_t state_digest() override { return 0; }
  bool is_current() const override { return true; }
  bool has_users() const override { return false; }

  Context& node_;
  PeerQuestions& questions_;
  const frontend::DataPort data_;
  frontend::Settings settings_;
  const kv::StateMachine no_data_;
  frontend::SharedState shared_;
  Clients clients_{settings_, services_};
  frontend::NodeServices services_;
  frontend::SentinelView published_;
  std::multimap<Instant, Announcement> announcements_;  // by when they are due
  Instant ioredis_waits_until_;
};

}  // namespace holdfast::node
