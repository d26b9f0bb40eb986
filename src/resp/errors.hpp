#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>

// The errors that code must be able to tell apart. The server formats them from one table, and the
// client recognizes them by the same table, so no other code parses error texts.
namespace holdfast::resp {

enum class ErrorCode : std::uint8_t {
  kOther,  // any other error; its text is only meant for people
  kUnknownCommand,
  kUnknownSubcommand,
  kWrongType,
  kExecAbort,
  kStepUndone,
  kTooMuchWork,
  kReplyTooLong,
  kPatternTooLong,
  kLcsTooLarge,
  kConsumerNameTooLong,
  kStringTooLong,
  kNotABitOffset,
  kNoSuchDatabase,
  kMoved,
  kCrossSlot,
  kNotOnShards,
  kNotLeader,
  kLosesQuorum,
  kTransferInProgress,
  kClusterDown,
  kStillLearner,
  kSlotMoving,
  kTryAgain,
  kDamaged,
  kLoading,
  kMasterDown,
  kNoMasterLink,
  kEntryTooLong,
  kBusy,
  kDiskFull,
  kTooManyClients,
  kUnknownOutcome,
  kOutOfMemory,
  kTooLong,
  kNotInForce,
  kNoAuth,
  kWrongPassword,
  kNoPasswordSet,
  kNoKeyPermission,
  kNoPermission,
  kNoSession,
  kSessionFull,
  kStaleRequest,
  kRequestReused,
  kSnapshotGone,
  kReadOnly,
  kNotEmpty,
  kImportEnded,
  kImportTaken,
  kImportAt,
  kImportBehind,
  kUnknownIndex,
  kPathTooCostly,
  kTooMuchMemory,
};

struct ErrorRow {
  // Whether a request that got this error may still have been executed. If the request was a retry,
  // this says nothing about its earlier attempts.
  enum class Executed : std::uint8_t { kNo, kPerhaps };
  enum class Repeat : std::uint8_t {
    kUseless,    // do not retry: every node would answer the same
    kElsewhere,  // retry at another node: the cause is this node's memory, settings or version
    kLater,      // retry: the cause is transient, or another node can serve
  };

  ErrorCode code;
  std::string_view text;  // each {} is a placeholder; see error_text()
  Executed executed = Executed::kNo;
  Repeat repeat = Repeat::kUseless;
  // Set if the error reports a limit that Holdfast has and Redis does not. Such an error, unlike
  // others, aborts and undoes the whole transaction or script. Changing this flag needs a new
  // version of the rules for log entries.
  bool is_fixed_limit = false;

  bool is_passing() const { return repeat == Repeat::kLater; }
  bool refuses_login() const {
    return code == ErrorCode::kNoAuth || code == ErrorCode::kWrongPassword ||
           code == ErrorCode::kNoPasswordSet;
  }
};

std::span<const ErrorRow> error_rows();
const ErrorRow& row_of(ErrorCode code);

// Formats an error. REQUIRES: `details` has one string for each {} in ErrorRow::text.
std::string error_text(ErrorCode code, std::initializer_list<std::string_view> details = {});
// Returns the first row whose pattern matches the text, or the row of kOther.
const ErrorRow& classify_error(std::string_view text);
// Like classify_error(), but for an EXECABORT that quotes another error, classifies the quoted one.
const ErrorRow& cause_of_error(std::string_view text);

// The error that aborted a transaction, as quoted in the text of EXECABORT. For the transactions of
// an import, that text also says which command failed.
struct QuotedError {
  std::string_view text;
  std::optional<std::size_t> command = {};  // the failed command's position, counted from 1
};
std::string exec_abort_text(const QuotedError& cause);
// Extracts the quoted error from an EXECABORT. Returns `text` itself if it quotes no error.
QuotedError quoted_error(std::string_view text);

// Returns the part of an error text that fills the {} placeholder at `position`, counted from 0.
std::string_view error_detail(std::string_view text, std::size_t position);

}  // namespace holdfast::resp
