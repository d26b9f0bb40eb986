#pragma once

// Deliberate bugs that test the tests: the simulator and the explorer must find each of them. This
// file only names them; their code is in lab/mutants. A build with HOLDFAST_PLANTED_BUGS compiles a
// copy of src/ with that code, and one bug at a time can be switched on there.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdlib>
#include <optional>
#include <string_view>

#include "base/check.hpp"

namespace holdfast {

struct PlantedBug {
  std::string_view name;  // as in `--plant NAME`
  std::string_view description;
};

inline constexpr auto kPlantedBugs = std::to_array<PlantedBug>({
    {"vote-not-persisted", "a vote is granted but never written to disk"},
    {"vote-before-disk", "a vote is sent before it is on disk"},
    {"ack-before-disk", "entries are acknowledged before they are on disk"},
    {"own-disk-not-awaited", "a leader counts its own entries before they are on its disk"},
    {"commit-old-term", "entries of an old term are committed by counting"},
    {"read-before-noop", "a new leader answers reads before it has committed an entry of its term"},
    {"read-without-confirmation", "a leader answers reads without confirming that it still leads"},
    {"stale-append-truncates",
     "an AppendRequest truncates all entries after its own, even if none of them conflicts"},
    {"commit-beyond-proof",
     "a follower commits entries that the AppendRequest did not compare with the leader's"},
    {"heartbeat-commit-beyond-match",
     "heartbeats carry the leader's full commit index, and followers commit whatever they hold"},
    {"vote-for-stale-log", "a vote is granted even if the candidate's log lacks entries"},
    {"vote-forgotten-on-step-down",
     "a node that becomes a follower forgets its vote in the current term"},
    {"late-completion-counts",
     "a completed write of replaced entries counts for the entries that replaced them"},
    {"logs-merged", "a follower does not compare the term of the previous entry"},
    {"conflict-kept", "a follower keeps entries that conflict with the leader's"},
    {"committed-truncated",
     "a follower that rejects an AppendRequest drops all entries that it does not know to be "
     "committed"},
    {"quorum-too-small", "half of the nodes count as a majority"},
    {"suspect-counts", "a node whose disk was put back counts for a majority like any other"},
    {"late-read-answer-taken",
     "the response to an earlier read-index request is taken for the response to a later one"},
    {"snapshot-wrong-term",
     "a snapshot is labelled with the current term, not with the term of its last entry"},
    {"snapshot-without-membership", "a snapshot does not contain the membership"},
    {"conflict-kept-behind-snapshot", "a log that conflicts with an installed snapshot is kept"},
    {"change-before-noop",
     "a leader changes the membership before it has committed an entry of its term"},
    {"joint-ignores-old", "during a joint membership the new voters decide alone"},
    {"change-made-twice", "a membership change begins before the previous one is committed"},
    {"removed-node-votes", "a node that is not a voter is counted"},
    {"empty-node-votes", "a node that lost its data and was added again votes for any log"},
    {"lease-kept-over-pause",
     "a lease begins when the response arrives, not when the heartbeat was sent"},
    {"lease-forgotten", "a restarted node does not keep the lease that it had promised"},
    {"sync-skipped", "the log is written but not synced"},
    {"directory-not-synced", "the directory of a new file is not synced"},
    {"checksum-skipped", "the checksums of log records are not compared"},
    {"rot-cut-as-torn", "damage in the middle of the log is cut off like a torn tail"},
    {"commit-index-forgotten", "a node that starts ignores the commit index in its log"},
    {"old-records-accepted", "the old records in a reused file of the log count as new ones"},
    {"reused-header-not-synced",
     "a reused file of the log gets its name before its header is durable"},
    {"failed-sync-ignored",
     "a failed sync is repeated, and the success of the second one is trusted"},
    {"snapshot-not-synced", "a snapshot gets its final name before its bytes are on disk"},
    {"frame-checksum-skipped", "the checksums of peer frames are not compared"},
    {"retry-applied-twice", "a repeated request is executed again"},
    {"pop-not-recorded",
     "the reply to an LPOP is not recorded, so a repeated request pops another element"},
    {"resend-applied-twice", "a write that a node sent twice is executed twice"},
    {"session-lost-at-restart", "a restarted node has lost all client sessions"},
    {"session-limits-differ", "nodes disagree on when a session expires"},
    {"gap-ignored", "a write is executed although an earlier one from the same node is missing"},
    {"snapshot-slot-changed", "a snapshot contains values that were written after its last entry"},
    {"snapshot-without-sessions", "a snapshot does not contain the client sessions"},
    {"snapshot-without-scripts", "a snapshot does not contain the scripts"},
    {"script-seed-differs", "the random numbers of a script are not the same on all replicas"},
    {"undo-keeps-new-keys", "the keys that a refused transaction or script has created remain"},
    {"undo-keeps-removals", "a deletion that was undone still counts as a change for WATCH"},
    {"undone-messages-sent", "subscribers get the messages of a refused transaction or script"},
    {"undone-changes-fed", "a feed gets the changes of a refused transaction or script"},
    {"feed-misses-expiry", "a feed has no entry when a key expires"},
    {"rights-only-at-arrival", "replicas do not check the rights of a write's user"},
    {"cache-in-all-databases", "the prefix of a cache also counts in the other databases"},
    {"late-eviction-applied", "victims are deleted although their cache is no longer declared"},
    {"last-restart-decides", "the node that was started last decides whether the cluster evicts"},
    {"removed-line-ignored", "eviction goes on although no node's settings ask for it any more"},
    {"feed-counts-as-evictable", "the stream of a feed counts as memory that eviction can free"},
    {"feed-entries-uncounted",
     "a write is allowed at maxmemory although it adds entries to a feed"},
    {"owner-only-at-arrival",
     "only the client's node checks that the shard owns the slot of a write"},
    {"session-valid-for-all-slots", "a session stays valid for slots that its shard gets later"},
    {"hint-makes-owner", "a shard takes a slot back because an outdated map calls it the owner"},
    {"slots-taken-before-gift",
     "a shard whose clock is behind takes slots at a time before they were given"},
    {"active-before-release", "the target of a move serves the slots as soon as it has all keys"},
    {"release-after-abort",
     "the source of a move gives the slots away although the step was aborted"},
    {"reads-after-release", "the source of a move answers reads after it has given the slots away"},
    {"sealed-keys-time-out", "the target of a move drops all keys if it does not hear the source"},
    {"deletion-not-sent", "a key that is deleted while its slot is copied arrives all the same"},
    {"acknowledgement-not-sent",
     "a stream that moves by its changes keeps pending entries that were acknowledged"},
    {"old-keys-remain", "a slot that returns has its old keys again"},
    {"staged-keys-raise-events", "the keys that arrive in a move cause keyspace events"},
    {"replies-stay-behind", "a session moves with its slots, but without its replies"},
    {"revisions-not-raised", "the target of a move goes on with its own, lower revisions"},
    {"held-write-overtaken",
     "a write overtakes an earlier one of its pipeline, which has met a frozen slot"},
    {"read-before-applied", "a read is answered before the entry at its index is applied"},
    {"unknown-called-failed", "a write with an unknown outcome is reported as failed"},
    {"refused-but-kept", "a write that was refused at its deadline is still sent later"},
    {"own-clock-trusted", "a leader follows its own wall clock and ignores those of the others"},
    {"fast-clock-lasts",
     "the time that clients see stays ahead after the wall clocks are right again"},
    {"shrinking-holds-writes",
     "a new leader holds all writes back until an oversized cache has shrunk"},
    {"buffers-evict-keys", "the buffers of one node lower the budget for the data of all"},
    {"read-overtakes-write", "a read does not wait for the writes before it in the same pipeline"},
    {"rivals-ignored", "a waiting client does not leave an element to earlier ones at other nodes"},
    {"reported-before-written",
     "in a turn, the log is reported as durable when it is given to the disk"},
    {"stop-waits-forever", "a node that is told to stop answers its clients and never ends"},
    {"lost-data-ignored", "a node that has lost its data starts as if it were new"},
    {"old-disk-kept",
     "a node whose disk was put back to an earlier state does not join its cluster again"},
    {"hellos-not-awaited",
     "a node takes part in Raft before it could learn that its disk was put back"},
    {"empty-folder-counts",
     "a member that joins again with an empty folder still counts as the voter that it was"},
    {"missed-messages-ignored",
     "subscribers stay connected although their node has skipped messages"},
    {"caches-outlive-snapshot",
     "clients keep their caches although their node has loaded a snapshot"},
    {"dead-subscribers-counted", "the subscribers of a node that is down are counted for ever"},
    {"waiter-not-woken", "a client keeps waiting for a key whose slot has moved"},
    {"relay-repeats-write", "a node forwards a write again after its stream has ended"},
    {"routing-dropped", "the log has neither the epochs nor the scripts of forwarded writes"},
    {"relay-overtakes",
     "a node forwards a request to a slot's new owner before an earlier one has come back"},
    {"relay-hides-gap", "a client keeps its cache after a stream has ended"},
    {"old-forwarded-write", "a shard executes a forwarded write although its epoch is closed"},
    {"job-overtakes-data",
     "a push does not wait for the earlier writes of its connection at other shards"},
    {"reply-overtakes-far-invalidation",
     "a reply does not wait for the invalidations of other shards"},
    {"events-overtake-in-move",
     "the events of a slot's new owner do not wait for those of the old one"},
    {"subscription-not-announced",
     "other shards learn of a subscription only after its transaction"},
    {"host-takes-for-stalled-client",
     "a host takes an element for a waiting client without asking that client's node"},
    {"idle-waiter-gets-unknown", "a client that only waits gets UNKNOWN when its host is lost"},
    {"stream-position-forgotten",
     "XREAD with $ waits for newer entries after its host has changed"},
    {"closed-writes-live-on", "later requests overtake the writes of a connection that was closed"},
    {"closed-input-ignored",
     "later requests overtake the writes that a closed connection has not submitted yet"},
    {"close-ends-doubt", "a read overtakes a write of a closed connection that has got UNKNOWN"},
    {"abandoned-write-sent",
     "after an outage, a node still sends the writes of closed connections"},
    {"late-batch-taken", "a leader takes a batch that was long on its way"},
    {"shard-raises-rules-alone",
     "a shard enables new rules while a node of another shard has the older version"},
    {"scan-skips-other-shards", "a page of SCAN goes past the slots of another shard"},
    {"replaced-shard-serves",
     "a shard ignores a newer catalog that lists another cluster in its place"},
    {"deposed-leader-stops",
     "a node that does not lead any more takes the commits that it lacks as proof of a loss"},
    {"shard-serves-unasked", "a shard that starts serves before it has asked the others"},
    {"retry-under-new-number", "the Clerk repeats a request under a new number"},
    {"foreign-node-accepted", "a client uses a node that belongs to another cluster"},
    {"hung-node-awaited", "a tool keeps waiting for a node that hangs"},
    {"backup-of-stale-node", "a backup is taken from a node that lacks acknowledged writes"},
    {"archive-claims-too-much", "an archive calls a moment restorable for which it lacks writes"},
    {"archive-healthy-without-base", "an archive without a base backup counts as healthy"},
    {"backup-ignores-maps",
     "a backup has shards from before and after a slot has changed its owner"},
    {"restore-cuts-by-index",
     "a restore ends the logs of all shards at the same index, not at the same time"},
    {"restore-keeps-numbers",
     "a running store that is restored goes on with the numbers of the backup"},
    {"half-restored-store-serves",
     "a store answers clients while a backup is being loaded into it"},
    {"switch-over-before-last-write",
     "the switch-over opens the cluster before the last write of the source has arrived"},
    {"replace-after-switch-over",
     "an import with --replace copies its source again after the switch-over"},
    {"watch-ignores-gap", "a watch goes on although changes are missing in its feed"},
    {"search-before-indexed", "a search is answered from an index that lacks some changes"},
    {"search-sees-hidden-keys",
     "a search finds the copies of moving keys that a shard does not serve"},
    {"any-question-is-vote",
     "a follower's read needs no heartbeats, even if it and the leader are no quorum"},
    {"vote-before-noop", "a new leader answers a follower's read before it has committed an entry"},
    {"commit-ignores-holder", "a leader commits entries that a holder of a lease lacks"},
    {"lease-used-before-index",
     "a follower uses a new lease before it has the entries that were committed earlier"},
    {"lease-counts-from-grant", "a follower counts its lease from the arrival of the grant"},
    {"lease-outlives-process",
     "a leader takes the receipts of a follower's earlier process for those of the present one"},
    {"lease-outlives-members", "a follower keeps its lease when the voters change"},
    {"grant-outlasts-promises", "a leader grants leases that end after its own"},
    {"grantor-votes-early",
     "a leader that steps down votes while the leases of its followers last"},
    {"transfer-keeps-leases",
     "a leader hands over before the followers have returned their leases"},
    {"promise-needs-setting",
     "a node keeps its promise after a restart only if its own settings have leases"},
    {"local-read-ignores-entries", "a local read does not wait for received writes of its keys"},
    {"local-read-ignores-scripts", "a local read does not wait for received scripts"},
    {"local-read-ignores-time", "a local read finds a key whose time to live is over"},
    {"local-read-overtakes-read",
     "a local read is executed before an earlier read of its connection"},
    {"local-search-ignores-entries",
     "a local search does not wait for received writes of its documents"},
    {"blocked-leader-steps-down",
     "a leader steps down although no quorum could store the votes for another one"},
    {"read-refusal-not-reported", "a node that refuses reads passes /servez"},
    {"edit-counts-only-its-bytes",
     "short edits of long documents are not slowed to the pace of their index"},
    {"scripts-skip-their-rounds",
     "a pipeline of a script that has been cheap is not slowed to the pace of its index"},
    {"cold-batch-not-synced", "stubs point to cold records that are not on disk yet"},
    {"cold-sync-failure-ignored",
     "values leave the memory although the sync of their records has failed"},
    {"cold-name-not-synced", "a snapshot lists a cold file whose name is not on disk yet"},
    {"cold-folder-not-synced", "the name of the folder of the cold files is not synced"},
    {"found-cold-file-not-synced",
     "a start trusts the name of a cold file that a killed process has left"},
    {"received-cold-file-not-synced",
     "a received cold file gets its final name before its bytes are on disk"},
    {"snapshot-before-cold-files",
     "a received snapshot is installed before the last of its cold files has arrived"},
    {"listed-cold-file-deleted",
     "a cold file without stubs is deleted although the newest snapshot lists it"},
    {"used-cold-file-deleted", "a cold file is deleted before its last values have moved"},
    {"expected-cold-file-deleted",
     "a follower deletes a cold file that the snapshot in transfer needs"},
    {"cold-checksum-skipped", "the checksum of a cold record is not compared"},
    {"backup-replaced-early", "a restored node makes a snapshot before its cluster has begun"},
    {"disk-brake-off", "values are cooled although their garbage is about to fill the disk"},
    {"allowance-ignored", "one log entry may rewrite any number of cold values"},
    {"exhausted-node-takes-writes",
     "trims warm values until the memory of a full disk's node is used up"},
    {"fullest-disk-sets-room", "other programs' files on one disk limit the data of all nodes"},
    {"room-without-floor", "a change of the voters lowers the limit below the data"},
    {"small-learner-promoted", "a newcomer whose disk is too small becomes a voter"},
    {"file-of-part-not-listed", "a snapshot does not list a cold file that has only parts"},
    {"part-read-without-undo", "a command that has met a damaged part is not undone"},
    {"stub-reads-popped-cell", "a stub that has one cell left returns the popped one before it"},
    {"pop-not-held", "a pop keeps no copy of the elements that it takes"},
    {"unknown-pop-stands", "a pop that got UNKNOWN counts as having taken nothing"},
    {"closed-worker-served", "a blocking pop's reply is sent although its client has closed"},
    {"reply-before-note", "a pop's reply leaves before the mapped file says so"},
    {"voters-not-told", "a pop's reply leaves without a note to the other voters"},
    {"waiting-reply-noted", "a reply behind a full socket counts as sent"},
    {"note-of-old-boot", "a note in the mapped file is trusted after a power failure"},
    {"absent-witness", "a voter is a witness of pops although it had lost touch before them"},
    {"testimony-not-logged", "a witness keeps the note of a dead node only in its memory"},
    {"removed-node-holds", "nobody settles the pops of a member that was removed"},
    {"return-undoes-delete", "DEL leaves the held elements of its key"},
    {"return-without-score", "a member of a sorted set goes back without its score"},
    {"snapshot-without-holds", "a snapshot lacks the held elements"},
    {"move-without-holds", "a move leaves the held elements of its slots behind"},
    {"return-forgotten-in-move", "a node forgets a return before all slots have confirmed it"},
    {"silent-pop-returns", "a pop under CLIENT REPLY OFF goes back when its client closes"},
    {"unread-pop-returns", "a pop that does not block goes back after a close at a healthy node"},
});

#ifdef HOLDFAST_PLANTED_BUGS
inline constexpr bool kHasPlantedBugs = true;
#else
inline constexpr bool kHasPlantedBugs = false;
#endif

// One of kPlantedBugs.
class Bug {
 public:
  // The compiler looks up the name, and refuses one that the list lacks.
  consteval explicit Bug(std::string_view name) : Bug(find(name).value()) {}

  static constexpr std::optional<Bug> find(std::string_view name) {
    const auto* const found = std::ranges::find(kPlantedBugs, name, &PlantedBug::name);
    if (found == kPlantedBugs.end()) return std::nullopt;
    return Bug(found);
  }

  std::string_view name() const { return row_->name; }
  bool operator==(const Bug&) const = default;

 private:
  constexpr explicit Bug(const PlantedBug* row) : row_(row) {}

  const PlantedBug* row_;
};

// This variable switches a bug on in every program, so that any test can be run against it.
inline std::optional<Bug> bug_of_environment() {
  const char* name = kHasPlantedBugs ? std::getenv("PLANTED_BUG") : nullptr;
  if (name == nullptr) return std::nullopt;
  const std::optional<Bug> bug = Bug::find(name);
  CHECK(bug.has_value());
  return bug;
}

// The mutants are all over the product, so no argument can carry this to them.
inline std::optional<Bug> planted_bug = bug_of_environment();

inline bool planted(Bug bug) {
  return planted_bug == bug;
}

// Switches on `bug` and switches off the previous one. REQUIRES: no other thread has started.
inline void plant(std::optional<Bug> bug) {
  planted_bug = bug;
}

}  // namespace holdfast
