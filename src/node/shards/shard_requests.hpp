#pragma once

#include <set>

#include "node/clients/clients.hpp"
#include "node/shards/change_barrier.hpp"
#include "node/shards/session_sharing.hpp"
#include "node/shards/shard_calls.hpp"

namespace holdfast::node {

// Carries out the clients' writes that concern all shards; see kv::Reach.
//
// A change of the catalog, such as ACL SETUSER, is executed by the home shard (shard 1). The reply
// waits until all shards have the new catalog, and is UNKNOWN if that takes too long. Then it
// passes the ChangeBarrier.
//
// SCRIPT LOAD and SESSION OPEN are executed at this shard, and then passed on to the others. They
// succeed even if some shard is down. A shard that was down copies the script later, but never
// learns of the session. So any shard may lack a session, and SESSION INFO and CLOSE ask all
// shards.
class ShardRequests {
 public:
  ShardRequests(Context& node, Clients& clients, const ShardLinks& links, ShardCalls& calls,
                ChangeBarrier& barrier)
      : node_(node),
        clients_(clients),
        links_(links),
        calls_(calls),
        barrier_(barrier),
        sharing_(node, links, calls) {}

  // Returns true if the write was sent to the home shard. If not, the caller must submit it here.
  bool take_write(replica::RequestKey key, const kv::Call& call);
  // Moves the completions that must wait for other shards out of `completions`, and leaves cleared
  // elements in their place.
  void take_completions(std::span<replica::Completion> completions);
  void end_turn(Instant now);
  Instant next_deadline() const;

 private:
  struct Open {
    kv::Reach reach;
    std::string argument;  // the source of SCRIPT LOAD, or the id of SESSION CLOSE
    Instant deadline;
    std::optional<replica::Completion> completion = {};
    std::uint64_t catalog_version = 0;    // the reply waits until all shards have this version
    std::size_t calls = 0;                // the number of unanswered calls to other shards
    std::vector<std::string> words = {};  // the SESSION command, if all shards must answer it
    std::uint64_t own_slots = 0;          // a digest of this shard's slots before SESSION OPEN ran
  };

  void send_home(replica::RequestKey key, const kv::Call& call);
  void pass_on(replica::RequestKey key, Open& open);
  // Sends the command to every other shard that is up. Returns the number of calls made.
  std::size_t call_all(const std::vector<std::string>& words,
                       const std::function<void(const kv::Reply&)>& done);
  // Returns a shard that is not known to have this version of the catalog, or zero.
  ShardId find_shard_below(std::uint64_t version) const;
  void keep_sessions_alive(Instant now);
  const kv::ShardState& state() const { return node_.replica.machine().shards(); }

  Context& node_;
  Clients& clients_;
  const ShardLinks& links_;
  ShardCalls& calls_;
  ChangeBarrier& barrier_;
  SessionSharing sharing_;
  std::map<replica::RequestKey, Open> open_;
  std::set<std::uint64_t> used_sessions_;  // used since the last keep-alive to the other shards
  Instant sessions_due_;
};

}  // namespace holdfast::node
