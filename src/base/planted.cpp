#include "base/planted.hpp"

#include <algorithm>
#include <array>

namespace holdfast {

namespace {

constexpr auto kBugs = std::to_array<PlantedBug>({
    {Bug::kVoteNotPersisted, "vote-not-persisted", "a vote is granted but never written to disk"},
    {Bug::kVoteBeforeDisk, "vote-before-disk", "a vote is sent before it is on disk"},
    {Bug::kAckBeforeDisk, "ack-before-disk", "entries are acknowledged before they are on disk"},
    {Bug::kOwnDiskNotAwaited, "own-disk-not-awaited",
     "a leader counts its own entries before they are on its disk"},
    {Bug::kCommitOldTerm, "commit-old-term", "entries of an old term are committed by counting"},
    {Bug::kReadBeforeNoop, "read-before-noop",
     "a new leader answers reads before it has committed an entry of its term"},
    {Bug::kReadWithoutConfirmation, "read-without-confirmation",
     "a leader answers reads without confirming that it still leads"},
    {Bug::kStaleAppendTruncates, "stale-append-truncates",
     "an AppendRequest truncates all entries after its own, even if none of them conflicts"},
    {Bug::kCommitBeyondProof, "commit-beyond-proof",
     "a follower commits entries that the AppendRequest did not compare with the leader's"},
    {Bug::kHeartbeatCommitBeyondMatch, "heartbeat-commit-beyond-match",
     "heartbeats carry the leader's full commit index, and followers commit whatever they hold"},
    {Bug::kVoteForStaleLog, "vote-for-stale-log",
     "a vote is granted even if the candidate's log lacks entries"},
    {Bug::kVoteForgottenOnStepDown, "vote-forgotten-on-step-down",
     "a node that becomes a follower forgets its vote in the current term"},
    {Bug::kLateCompletionCounts, "late-completion-counts",
     "a completed write of replaced entries counts for the entries that replaced them"},
    {Bug::kLogsMerged, "logs-merged", "a follower does not compare the term of the previous entry"},
    {Bug::kConflictKept, "conflict-kept",
     "a follower keeps entries that conflict with the leader's"},
    {Bug::kCommittedTruncated, "committed-truncated",
     "a follower that rejects an AppendRequest drops all entries that it does not know to be "
     "committed"},
    {Bug::kQuorumTooSmall, "quorum-too-small", "half of the nodes count as a majority"},
    {Bug::kLateReadAnswerTaken, "late-read-answer-taken",
     "the response to an earlier read-index request is taken for the response to a later one"},
    {Bug::kSnapshotWrongTerm, "snapshot-wrong-term",
     "a snapshot is labelled with the current term, not with the term of its last entry"},
    {Bug::kSnapshotWithoutMembership, "snapshot-without-membership",
     "a snapshot does not contain the membership"},
    {Bug::kConflictKeptBehindSnapshot, "conflict-kept-behind-snapshot",
     "a log that conflicts with an installed snapshot is kept"},
    {Bug::kChangeBeforeNoop, "change-before-noop",
     "a leader changes the membership before it has committed an entry of its term"},
    {Bug::kJointIgnoresOld, "joint-ignores-old",
     "during a joint membership the new voters decide alone"},
    {Bug::kChangeMadeTwice, "change-made-twice",
     "a membership change begins before the previous one is committed"},
    {Bug::kRemovedNodeVotes, "removed-node-votes", "a node that is not a voter is counted"},
    {Bug::kEmptyNodeVotes, "empty-node-votes",
     "a node that lost its data and was added again votes for any log"},
    {Bug::kLeaseKeptOverPause, "lease-kept-over-pause",
     "a lease begins when the response arrives, not when the heartbeat was sent"},
    {Bug::kLeaseForgotten, "lease-forgotten",
     "a restarted node does not keep the lease that it had promised"},
    {Bug::kSyncSkipped, "sync-skipped", "the log is written but not synced"},
    {Bug::kDirectoryNotSynced, "directory-not-synced", "the directory of a new file is not synced"},
    {Bug::kChecksumSkipped, "checksum-skipped", "the checksums of log records are not compared"},
    {Bug::kRotCutAsTorn, "rot-cut-as-torn",
     "damage in the middle of the log is cut off like a torn tail"},
    {Bug::kFailedSyncIgnored, "failed-sync-ignored",
     "a failed sync is repeated, and the success of the second one is trusted"},
    {Bug::kSnapshotNotSynced, "snapshot-not-synced",
     "a snapshot gets its final name before its bytes are on disk"},
    {Bug::kFrameChecksumSkipped, "frame-checksum-skipped",
     "the checksums of peer frames are not compared"},
    {Bug::kRetryAppliedTwice, "retry-applied-twice", "a repeated request is executed again"},
    {Bug::kPopNotRecorded, "pop-not-recorded",
     "the reply to an LPOP is not recorded, so a repeated request pops another element"},
    {Bug::kResendAppliedTwice, "resend-applied-twice",
     "a write that a node sent twice is executed twice"},
    {Bug::kSessionLostAtRestart, "session-lost-at-restart",
     "a restarted node has lost all client sessions"},
    {Bug::kSessionLimitsDiffer, "session-limits-differ",
     "nodes disagree on when a session expires"},
    {Bug::kGapIgnored, "gap-ignored",
     "a write is executed although an earlier one from the same node is missing"},
    {Bug::kSnapshotSlotChanged, "snapshot-slot-changed",
     "a snapshot contains values that were written after its last entry"},
    {Bug::kSnapshotWithoutSessions, "snapshot-without-sessions",
     "a snapshot does not contain the client sessions"},
    {Bug::kSnapshotWithoutScripts, "snapshot-without-scripts",
     "a snapshot does not contain the scripts"},
    {Bug::kScriptSeedDiffers, "script-seed-differs",
     "the random numbers of a script are not the same on all replicas"},
    {Bug::kUndoKeepsNewKeys, "undo-keeps-new-keys",
     "the keys that a refused transaction or script has created remain"},
    {Bug::kUndoKeepsRemovals, "undo-keeps-removals",
     "a deletion that was undone still counts as a change for WATCH"},
    {Bug::kUndoneMessagesSent, "undone-messages-sent",
     "subscribers get the messages of a refused transaction or script"},
    {Bug::kUndoneChangesFed, "undone-changes-fed",
     "a feed gets the changes of a refused transaction or script"},
    {Bug::kFeedMissesExpiry, "feed-misses-expiry", "a feed has no entry when a key expires"},
    {Bug::kRightsOnlyAtArrival, "rights-only-at-arrival",
     "replicas do not check the rights of a write's user"},
    {Bug::kCacheInAllDatabases, "cache-in-all-databases",
     "the prefix of a cache also counts in the other databases"},
    {Bug::kLateEvictionApplied, "late-eviction-applied",
     "victims are deleted although their cache is no longer declared"},
    {Bug::kLastRestartDecides, "last-restart-decides",
     "the node that was started last decides whether the cluster evicts"},
    {Bug::kRemovedLineIgnored, "removed-line-ignored",
     "eviction goes on although no node's settings ask for it any more"},
    {Bug::kFeedCountsAsEvictable, "feed-counts-as-evictable",
     "the stream of a feed counts as memory that eviction can free"},
    {Bug::kFeedEntriesUncounted, "feed-entries-uncounted",
     "a write is allowed at maxmemory although it adds entries to a feed"},
    {Bug::kReadBeforeApplied, "read-before-applied",
     "a read is answered before the entry at its index is applied"},
    {Bug::kUnknownCalledFailed, "unknown-called-failed",
     "a write with an unknown outcome is reported as failed"},
    {Bug::kRefusedButKept, "refused-but-kept",
     "a write that was refused at its deadline is still sent later"},
    {Bug::kOwnClockTrusted, "own-clock-trusted",
     "a leader follows its own wall clock and ignores those of the others"},
    {Bug::kShrinkingHoldsWrites, "shrinking-holds-writes",
     "a new leader holds all writes back until an oversized cache has shrunk"},
    {Bug::kBuffersEvictKeys, "buffers-evict-keys",
     "the buffers of one node lower the budget for the data of all"},
    {Bug::kReadOvertakesWrite, "read-overtakes-write",
     "a read does not wait for the writes before it in the same pipeline"},
    {Bug::kRivalsIgnored, "rivals-ignored",
     "a waiting client does not leave an element to earlier ones at other nodes"},
    {Bug::kReportedBeforeWritten, "reported-before-written",
     "in a turn, the log is reported as durable when it is given to the disk"},
    {Bug::kStopWaitsForever, "stop-waits-forever",
     "a node that is told to stop answers its clients and never ends"},
    {Bug::kLostDataIgnored, "lost-data-ignored",
     "a node that has lost its data starts as if it were new"},
    {Bug::kOldDiskKept, "old-disk-kept",
     "a node whose disk was put back to an earlier state does not join its cluster again"},
    {Bug::kEmptyFolderCounts, "empty-folder-counts",
     "a member that joins again with an empty folder still counts as the voter that it was"},
    {Bug::kMissedMessagesIgnored, "missed-messages-ignored",
     "subscribers stay connected although their node has skipped messages"},
    {Bug::kCachesOutliveSnapshot, "caches-outlive-snapshot",
     "clients keep their caches although their node has loaded a snapshot"},
    {Bug::kDeadSubscribersCounted, "dead-subscribers-counted",
     "the subscribers of a node that is down are counted for ever"},
    {Bug::kRetryUnderNewNumber, "retry-under-new-number",
     "the Clerk repeats a request under a new number"},
    {Bug::kForeignNodeAccepted, "foreign-node-accepted",
     "a client uses a node that belongs to another cluster"},
    {Bug::kHungNodeAwaited, "hung-node-awaited", "a tool keeps waiting for a node that hangs"},
    {Bug::kBackupOfStaleNode, "backup-of-stale-node",
     "a backup is taken from a node that lacks acknowledged writes"},
    {Bug::kArchiveClaimsTooMuch, "archive-claims-too-much",
     "an archive calls a moment restorable for which it lacks writes"},
    {Bug::kSwitchOverBeforeLastWrite, "switch-over-before-last-write",
     "the switch-over opens the cluster before the last write of the source has arrived"},
    {Bug::kReplaceAfterSwitchOver, "replace-after-switch-over",
     "an import with --replace copies its source again after the switch-over"},
    {Bug::kWatchIgnoresGap, "watch-ignores-gap",
     "a watch goes on although changes are missing in its feed"},
});

}  // namespace

std::span<const PlantedBug> planted_bugs() {
  return kBugs;
}

std::optional<Bug> find_planted_bug(std::string_view name) {
  const auto found = std::ranges::find(kBugs, name, &PlantedBug::name);
  return found == kBugs.end() ? std::nullopt : std::optional(found->bug);
}

#ifdef HOLDFAST_PLANTED_BUGS
namespace {
Bug active = Bug::kNone;
}

bool planted(Bug bug) {
  return active == bug;
}

void plant(Bug bug) {
  active = bug;
}
#endif

}  // namespace holdfast
