#include "resp/errors.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "base/integer.hpp"

namespace holdfast::resp {
namespace {

constexpr std::string_view kDetail = "{}";
constexpr std::string_view kCommandNumber = " (command ";

// The rows are in the order of ErrorCode. The first match wins, so a specific pattern must come
// before a more general one.
constexpr auto kErrorRows = [] {
  using enum ErrorCode;
  using enum ErrorRow::Executed;
  using enum ErrorRow::Repeat;
  return std::to_array<ErrorRow>({
      {kOther, "{}"},
      {kUnknownCommand, "ERR unknown command {}"},
      {kUnknownSubcommand, "ERR unknown subcommand {}"},
      {kWrongType, "WRONGTYPE {}"},
      {kExecAbort, "EXECABORT Transaction discarded because {}"},
      {kStepUndone, "ERR {} Nothing of it was executed. {}"},
      {kTooMuchWork,
       "ERR '{}' would take too much work, and keep other clients waiting for seconds. It was not "
       "executed. {}"},
      {kReplyTooLong, "ERR reply exceeds maximum allowed size ({} bytes)", kNo, kUseless, true},
      {kPatternTooLong, "ERR pattern exceeds maximum allowed size ({} bytes)", kNo, kUseless, true},
      {kLcsTooLarge, "ERR LCS would need more memory than {} bytes", kNo, kUseless, true},
      {kConsumerNameTooLong, "ERR the name of a consumer can have at most {} bytes", kNo, kUseless,
       true},
      {kStringTooLong, "ERR string exceeds maximum allowed size ({} bytes)"},
      {kNotABitOffset, "ERR bit offset is not an integer or out of range"},
      {kNoSuchDatabase, "ERR DB index is out of range"},
      {kMoved, "MOVED {} {}", kNo, kLater},
      {kCrossSlot, "CROSSSLOT Keys in request don't hash to the same slot"},
      {kNotOnShards, "ERR '{}' does not work on a store with several shards"},
      {kNotLeader, "ERR this node is not the leader; {}", kNo, kLater},
      {kLosesQuorum,
       "ERR no majority answers among the {} voters after this change; the membership was not "
       "changed"},
      {kTransferInProgress, "ERR a leadership transfer is already in progress"},
      {kClusterDown, "CLUSTERDOWN {}", kNo, kLater},
      {kStillLearner, "TRYAGAIN {} is a learner and has {}", kPerhaps, kLater},
      // Clients do not see this error: node::HeldRequests holds the request until the move ends.
      {kSlotMoving, "TRYAGAIN slot {} is changing its shard", kNo, kLater},
      {kTryAgain, "TRYAGAIN {}", kNo, kLater},
      {kDamaged, "LOADING the data of this node is damaged; ask another node", kNo, kLater},
      {kLoading, "LOADING {}", kNo, kLater},
      {kMasterDown, "MASTERDOWN {}", kNo, kLater},
      {kNoMasterLink, "NOMASTERLINK {}", kNo, kLater},  // only from Redis
      {kEntryTooLong, "BUSY earlier requests took too long; this one was not executed"},
      {kBusy, "BUSY {}", kNo, kLater},  // only from Redis
      {kDiskFull, "MISCONF {}", kNo, kLater},
      {kTooManyClients, "ERR max number of clients reached", kNo, kLater},
      {kUnknownOutcome, "UNKNOWN {}", kPerhaps, kLater},
      {kOutOfMemory, "OOM {}", kNo, kElsewhere},
      {kTooLong, "ERR {} is longer than the limit of {}", kNo, kElsewhere},
      {kNotInForce,
       "ERR '{}' can be used as soon as all nodes run a version of Holdfast that has it", kNo,
       kElsewhere},
      {kNoAuth, "NOAUTH {}"},
      {kWrongPassword, "WRONGPASS {}"},
      {kNoPasswordSet, "ERR AUTH {}"},
      {kNoKeyPermission, "NOPERM No permissions to access a key"},
      {kNoPermission, "NOPERM {}"},
      {kNoSession, "NOSESSION {}"},
      {kSessionFull, "SESSIONFULL {}"},
      {kStaleRequest, "STALEREQUEST {}"},
      {kRequestReused, "REQUESTREUSED {}"},
      {kSnapshotGone, "SNAPSHOTGONE {}"},
      {kReadOnly, "READONLY {}"},
      {kNotEmpty, "NOTEMPTY {}"},
      {kImportEnded, "IMPORTENDED {}"},
      {kImportTaken, "IMPORTTAKEN {}"},
      {kImportAt, "IMPORTAT {} is the last write so far"},
      {kImportBehind, "IMPORTBEHIND {}"},
      {kUnknownIndex, "Unknown index name"},
      {kPathTooCostly, "ERR JSON path would take too much work: {}", kNo, kUseless, true},
      {kTooMuchMemory,
       "ERR the command would need more than the {} bytes that --memory-limit leaves it. Process "
       "the data in parts",
       kNo, kUseless, true},
  });
}();
static_assert(std::ranges::all_of(kErrorRows, [](const ErrorRow& row) {
  return &row == &kErrorRows[std::to_underlying(row.code)];
}));

// Matches `text` against `pattern`, in which each {} is a non-greedy wildcard. Returns the
// substring that each {} matched, or nullopt if the text does not match.
std::optional<std::vector<std::string_view>> details_in(std::string_view text,
                                                        std::string_view pattern) {
  std::size_t gap = pattern.find(kDetail);
  if (!text.starts_with(pattern.substr(0, gap))) return std::nullopt;
  text.remove_prefix(std::min(gap, pattern.size()));
  std::vector<std::string_view> details;
  while (gap != std::string_view::npos) {
    pattern.remove_prefix(gap + kDetail.size());
    gap = pattern.find(kDetail);
    const std::string_view words = pattern.substr(0, gap);
    const std::size_t end = words.empty() ? text.size() : text.find(words);
    if (end == std::string_view::npos) return std::nullopt;
    details.push_back(text.substr(0, end));
    text.remove_prefix(end + words.size());
  }
  return details;
}

}  // namespace

std::span<const ErrorRow> error_rows() {
  return kErrorRows;
}

const ErrorRow& row_of(ErrorCode code) {
  return kErrorRows.at(std::to_underlying(code));
}

std::string error_text(ErrorCode code, std::initializer_list<std::string_view> details) {
  std::string_view pattern = row_of(code).text;
  std::string text;
  for (const std::string_view detail : details) {
    const std::size_t gap = pattern.find(kDetail);
    CHECK(gap != std::string_view::npos);
    text.append(pattern.substr(0, gap)).append(detail);
    pattern.remove_prefix(gap + kDetail.size());
  }
  CHECK(!pattern.contains(kDetail));
  return text.append(pattern);
}

const ErrorRow& classify_error(std::string_view text) {
  for (const ErrorRow& row : error_rows().subspan(1)) {
    if (details_in(text, row.text)) return row;
  }
  return row_of(ErrorCode::kOther);
}

const ErrorRow& cause_of_error(std::string_view text) {
  return classify_error(quoted_error(text).text);
}

std::string exec_abort_text(const QuotedError& cause) {
  std::string text = error_text(ErrorCode::kExecAbort, {"of: "}).append(cause.text);
  if (cause.command) text.append(kCommandNumber).append(std::to_string(*cause.command) + ")");
  return text;
}

QuotedError quoted_error(std::string_view text) {
  const auto quoted = details_in(text, exec_abort_text({kDetail}));
  if (!quoted) return {text};
  text = quoted->front();
  const std::size_t at = text.rfind(kCommandNumber);
  if (at == std::string_view::npos || !text.ends_with(')')) return {text};
  const std::string_view rest = text.substr(at + kCommandNumber.size());
  const auto number = parse_unsigned<std::size_t>(rest.substr(0, rest.size() - 1));
  return {number ? text.substr(0, at) : text, number};
}

std::string_view error_detail(std::string_view text, std::size_t position) {
  const auto details = details_in(text, classify_error(text).text);
  return details && position < details->size() ? (*details)[position] : std::string_view();
}

}  // namespace holdfast::resp
