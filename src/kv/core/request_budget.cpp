#include "kv/core/request_budget.hpp"

#include <algorithm>
#include <string>

#include "kv/core/common_replies.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

// Returns the limit for a script's Lua memory. The configured limit is lowered if `maxmemory` is
// low, which suggests a small machine.
std::uint64_t memory_for_scripts(const RequestLimits& limits, const MemoryBudget& budget) {
  constexpr std::uint64_t kLeastBytes = 256 << 20;
  if (!budget.is_set()) return limits.script_memory_bytes;
  return budget.limited(
      std::min(limits.script_memory_bytes, std::max(budget.maxmemory, kLeastBytes)));
}

std::string how_to_raise(std::string_view setting) {
  return "CONFIG SET " + std::string(setting) + " raises the limit";
}

}  // namespace

RequestBudget::RequestBudget(const RequestLimits& limits, const MemoryGrowth& growth)
    : limits_(limits),
      work_left_(limits.work()),
      reply_bytes_max_(growth.budget().limited(limits.reply_bytes)),
      script_memory_bytes_(memory_for_scripts(limits, growth.budget())),
      growth_(growth) {}

Reply RequestBudget::refusal(Limit limit, bool is_transaction, std::uint32_t rules) const {
  const std::string it = is_transaction ? "the transaction" : "the script";
  const std::string reply_bytes = std::to_string(reply_bytes_max_) + " bytes.";
  const std::string by_memory_limit = "A higher --memory-limit raises the limit";
  std::string cause;
  std::string remedy =
      reply_bytes_max_ < limits_.reply_bytes ? by_memory_limit : how_to_raise(kReplySetting);
  switch (limit) {
    case Limit::kWork:
      cause = it + " takes more than " + std::to_string(limits_.work_ms) + " ms of work.";
      remedy = how_to_raise(kWorkSetting);
      break;
    case Limit::kThrottle:
      cause =
          "the script takes more than the little work that it gets while it is throttled, because "
          "limits were reached again and again.";
      remedy = how_to_raise(kWorkSetting) + " and ends the throttling; see also " +
               std::string(kGuardSetting);
      break;
    case Limit::kReplies:
      cause = "the replies of " + it + " exceed " + reply_bytes;
      break;
    case Limit::kOneReply:
      cause = "a reply of " + it + " exceeds " + std::to_string(ReplyLimit::bytes()) + " bytes.";
      remedy = ReplyLimit::bytes() < kReplyBytesMax
                   ? by_memory_limit
                   : "No setting raises this limit: read the data in parts";
      break;
    case Limit::kMessages:
      cause = "the messages of " + it + " exceed " + reply_bytes;
      break;
    case Limit::kScriptMemory:
      cause = it + " needs more than " + std::to_string(script_memory_bytes_) +
              " bytes of memory in Lua.";
      remedy = how_to_raise(
          script_memory_bytes_ < limits_.script_memory_bytes ? "maxmemory" : kScriptMemorySetting);
      if (script_memory_bytes_ == growth_.budget().request_bytes_max) remedy = by_memory_limit;
      break;
    case Limit::kValueSize:
      cause = "string exceeds maximum allowed size in " + it + ".";
      remedy = "--max-value-bytes raises the limit";
      break;
    case Limit::kOfCommand:
      cause = error_.substr(error_.find(' ') + 1) + ", in " + it + ".";
      remedy = "No setting raises this limit";
      break;
    case Limit::kMemory:
      cause = kOutOfMemoryCause;
      remedy = how_to_raise("maxmemory");
      if (growth_.budget().request_bytes_max != 0 && has(rules, feature::kLimitAdvice))
        remedy += ", as far as --memory-limit allows";
      break;
    case Limit::kDisk:
      cause = kOutOfDiskCause;
      remedy = error_;
      break;
    case Limit::kLoad:
      cause = it + " uses more than " + std::to_string(growth_.budget().request_bytes_max) +
              " bytes of values, which is the limit with data-tiering.";
      remedy = by_memory_limit;
      break;
    case Limit::kUnreadable:
      return unreadable_value();
  }
  const Reply error = limit == Limit::kMemory || limit == Limit::kDisk
                          ? Reply::error(resp::ErrorCode::kOutOfMemory,
                                         {cause + " Nothing of it was executed. " + remedy})
                          : Reply::error(resp::ErrorCode::kStepUndone, {cause, remedy});
  return is_transaction ? discarded_because_of(std::get<Reply::Error>(error.value).text) : error;
}

}  // namespace holdfast::kv
