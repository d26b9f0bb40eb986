#include "kv/core/common_replies.hpp"

#include "resp/errors.hpp"

namespace holdfast::kv {

Reply wrong_type() {
  return Reply::error(resp::ErrorCode::kWrongType,
                      {"Operation against a key holding the wrong kind of value"});
}

Reply out_of_memory() {
  return Reply::error(resp::ErrorCode::kOutOfMemory, {kOutOfMemoryCause});
}

Reply discarded_because_of(const std::string& error) {
  return Reply::error(resp::ErrorCode::kExecAbort, {"of: " + error});
}

Reply reply_too_long() {
  return Reply::error(resp::ErrorCode::kReplyTooLong, {std::to_string(kReplyBytesMax)});
}

}  // namespace holdfast::kv
