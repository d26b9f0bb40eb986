#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace holdfast {

// Deliberate bugs that test the tests: the simulator and the explorer must find each of them. This
// file only names them; their code is in lab/mutants. A build with HOLDFAST_PLANTED_BUGS compiles a
// copy of the source with that code, and one bug at a time can be switched on there.
enum class Bug : std::uint8_t {
  kNone,
  // raft
  kVoteNotPersisted,
  kVoteBeforeDisk,
  kAckBeforeDisk,
  kOwnDiskNotAwaited,
  kCommitOldTerm,
  kReadBeforeNoop,
  kReadWithoutConfirmation,
  kStaleAppendTruncates,
  kCommitBeyondProof,
  kHeartbeatCommitBeyondMatch,
  kVoteForStaleLog,
  kVoteForgottenOnStepDown,
  kLateCompletionCounts,
  kLogsMerged,
  kConflictKept,
  kCommittedTruncated,
  kQuorumTooSmall,
  kSuspectCounts,
  kLateReadAnswerTaken,
  kSnapshotWrongTerm,
  kSnapshotWithoutMembership,
  kConflictKeptBehindSnapshot,
  kChangeBeforeNoop,
  kJointIgnoresOld,
  kChangeMadeTwice,
  kRemovedNodeVotes,
  kEmptyNodeVotes,
  kLeaseKeptOverPause,
  kLeaseForgotten,
  // storage
  kSyncSkipped,
  kDirectoryNotSynced,
  kChecksumSkipped,
  kRotCutAsTorn,
  kCommitIndexForgotten,
  kFailedSyncIgnored,
  kSnapshotNotSynced,
  // wire
  kFrameChecksumSkipped,
  // kv
  kRetryAppliedTwice,
  kPopNotRecorded,
  kResendAppliedTwice,
  kSessionLostAtRestart,
  kSessionLimitsDiffer,
  kGapIgnored,
  kSnapshotSlotChanged,
  kSnapshotWithoutSessions,
  kSnapshotWithoutScripts,
  kScriptSeedDiffers,
  kUndoKeepsNewKeys,
  kUndoKeepsRemovals,
  kUndoneMessagesSent,
  kUndoneChangesFed,
  kFeedMissesExpiry,
  kRightsOnlyAtArrival,
  kCacheInAllDatabases,
  kLateEvictionApplied,
  kLastRestartDecides,
  kRemovedLineIgnored,
  kFeedCountsAsEvictable,
  kFeedEntriesUncounted,
  kOwnerOnlyAtArrival,
  kSessionValidForAllSlots,
  kHintMakesOwner,
  kSlotsTakenBeforeGift,
  kActiveBeforeRelease,
  kReleaseAfterAbort,
  kReadsAfterRelease,
  kSealedKeysTimeOut,
  kDeletionNotSent,
  kAcknowledgementNotSent,
  kOldKeysRemain,
  kStagedKeysRaiseEvents,
  kRepliesStayBehind,
  kRevisionsNotRaised,
  kHeldWriteOvertaken,
  // replica
  kReadBeforeApplied,
  kUnknownCalledFailed,
  kRefusedButKept,
  kOwnClockTrusted,
  kFastClockLasts,
  kShrinkingHoldsWrites,
  kBuffersEvictKeys,
  // frontend
  kReadOvertakesWrite,
  kRivalsIgnored,
  // node
  kReportedBeforeWritten,
  kStopWaitsForever,
  kLostDataIgnored,
  kOldDiskKept,
  kHellosNotAwaited,
  kEmptyFolderCounts,
  kMissedMessagesIgnored,
  kCachesOutliveSnapshot,
  kDeadSubscribersCounted,
  kWaiterNotWoken,
  kRelayRepeatsWrite,
  kRelayOvertakes,
  kRelayHidesGap,
  kOldForwardedWrite,
  kJobOvertakesData,
  kReplyOvertakesFarInvalidation,
  kEventsOvertakeInMove,
  kSubscriptionNotAnnounced,
  kHostTakesForStalledClient,
  kIdleWaiterGetsUnknown,
  kStreamPositionForgotten,
  kClosedWritesLiveOn,
  kClosedInputIgnored,
  kCloseEndsDoubt,
  kAbandonedWriteSent,
  kLateBatchTaken,
  kShardRaisesRulesAlone,
  kScanSkipsOtherShards,
  kReplacedShardServes,
  kDeposedLeaderStops,
  kShardServesUnasked,
  // client
  kRetryUnderNewNumber,
  kForeignNodeAccepted,
  kHungNodeAwaited,
  // tools
  kBackupOfStaleNode,
  kArchiveClaimsTooMuch,
  kArchiveHealthyWithoutBase,
  kBackupIgnoresMaps,
  kRestoreCutsByIndex,
  kRestoreKeepsNumbers,
  kHalfRestoredStoreServes,
  kSwitchOverBeforeLastWrite,
  kReplaceAfterSwitchOver,
  kWatchIgnoresGap,
  kSearchBeforeIndexed,
  kSearchSeesHiddenKeys,
  kOldRecordsAccepted,
  kReusedHeaderNotSynced,

  // Releases have installed these names. The code that had the bugs no longer exists.
  kMessageFromEachNode,
  kTrunkRepeatsFrame,

  // reads at followers
  kAnyQuestionIsVote,
  kVoteBeforeNoop,
  kCommitIgnoresHolder,
  kLeaseUsedBeforeIndex,
  kLeaseCountsFromGrant,
  kLeaseOutlivesProcess,
  kLeaseOutlivesMembers,
  kGrantOutlastsPromises,
  kGrantorVotesEarly,
  kTransferKeepsLeases,
  kPromiseNeedsSetting,
  kLocalReadIgnoresEntries,
  kLocalReadIgnoresScripts,
  kLocalReadIgnoresTime,
  kLocalReadOvertakesRead,
  kLocalSearchIgnoresEntries,
  kBlockedLeaderStepsDown,
  kReadRefusalNotReported,

  // busy indexes
  kEditCountsOnlyItsBytes,

  // data tiering
  kColdBatchNotSynced,
  kColdSyncFailureIgnored,
  kColdNameNotSynced,
  kColdFolderNotSynced,
  kFoundColdFileNotSynced,
  kReceivedColdFileNotSynced,
  kSnapshotBeforeColdFiles,
  kListedColdFileDeleted,
  kUsedColdFileDeleted,
  kExpectedColdFileDeleted,
  kColdChecksumSkipped,
  kCooledBeforeUpgrade,
  kBackupReplacedEarly,
  kPopNotHeld,
  kUnknownPopStands,
  kClosedWorkerServed,
  kReplyBeforeNote,
  kVotersNotTold,
  kWaitingReplyNoted,
  kNoteOfOldBoot,
  kAbsentWitness,
  kTestimonyNotLogged,
  kRemovedNodeHolds,
  kReturnUndoesDelete,
  kReturnWithoutScore,
  kSnapshotWithoutHolds,
  kMoveWithoutHolds,
  kReturnForgottenInMove,
  kSilentPopReturns,
  kUnreadPopReturns,
};

struct PlantedBug {
  Bug bug;
  std::string_view name;  // as in `--plant NAME`
  std::string_view description;
};
std::span<const PlantedBug> planted_bugs();
std::optional<Bug> find_planted_bug(std::string_view name);

#ifdef HOLDFAST_PLANTED_BUGS
inline constexpr bool kHasPlantedBugs = true;
bool planted(Bug bug);
// Switches on `bug` and switches off the previous one. REQUIRES: no other thread has started.
void plant(Bug bug);
#else
inline constexpr bool kHasPlantedBugs = false;
constexpr bool planted(Bug) {
  return false;
}
constexpr void plant(Bug) {}
#endif

}  // namespace holdfast
