#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>

// The errors on which a program acts. The server makes their texts from one table, and the client
// recognizes them by the same table, so no other code reads the text of an error.
namespace holdfast::resp {

enum class ErrorCode : std::uint8_t {
  kOther,  // an error of the command itself, which only people read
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
};

struct ErrorRow {
  // The outcome of this attempt. An error says nothing about earlier attempts.
  enum class Executed : std::uint8_t { kNo, kPerhaps };
  enum class Repeat : std::uint8_t {
    kUseless,    // every node would answer the same
    kElsewhere,  // the cause is this node's memory, settings or version
    kLater,      // the cause passes by itself, or another node can serve
  };

  ErrorCode code;
  std::string_view text;  // each {} stands for a detail
  Executed executed = Executed::kNo;
  Repeat repeat = Repeat::kUseless;
  // Redis would execute the command, so this error undoes the whole transaction or script. A change
  // of this column needs new rules for log entries.
  bool is_fixed_limit = false;

  bool is_passing() const { return repeat == Repeat::kLater; }
  bool refuses_login() const {
    return code == ErrorCode::kNoAuth || code == ErrorCode::kWrongPassword ||
           code == ErrorCode::kNoPasswordSet;
  }
};

std::span<const ErrorRow> error_rows();
const ErrorRow& row_of(ErrorCode code);

// Returns the text of an error. REQUIRES: there is one detail for each {} of its row.
std::string error_text(ErrorCode code, std::initializer_list<std::string_view> details = {});
// Returns the first row that fits the text, or that of kOther.
const ErrorRow& classify_error(std::string_view text);
// The same, but for an EXECABORT that quotes another error, it returns the row of that one.
const ErrorRow& cause_of_error(std::string_view text);

// The error that an EXECABORT quotes. For a step of an import, it also names the failed command.
struct QuotedError {
  std::string_view text;
  std::optional<std::size_t> command = {};  // its number in the transaction, from one
};
std::string exec_abort_text(const QuotedError& cause);
// Returns the text itself if it quotes no error.
QuotedError quoted_error(std::string_view text);

// Returns what the text has in place of a {} of its row, counted from zero.
std::string_view error_detail(std::string_view text, std::size_t position);

}  // namespace holdfast::resp
