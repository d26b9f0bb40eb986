#include "kv/core/common_replies.hpp"

#include "resp/errors.hpp"

namespace holdfast::kv {

Reply wrong_type() {
  return Reply::error(resp::ErrorCode::kWrongType,
                      {"Operation against a key holding the wrong kind of value"});
}

Reply not_a_bit_offset() {
  return Reply::error(resp::ErrorCode::kNotABitOffset);
}

Reply no_such_database() {
  return Reply::error(resp::ErrorCode::kNoSuchDatabase);
}

Reply string_too_long(std::uint64_t bytes_max) {
  return Reply::error(resp::ErrorCode::kStringTooLong, {std::to_string(bytes_max)});
}

Reply unreadable_value() {
  return Reply::error(resp::ErrorCode::kTryAgain,
                      {"this node can't read a value from its disk, and has no other copy yet. See "
                       "this node's log"});
}

Reply out_of_memory() {
  return Reply::error(resp::ErrorCode::kOutOfMemory, {kOutOfMemoryCause});
}

Reply discarded_because_of(const std::string& error, std::optional<std::size_t> command) {
  return {Reply::Error{resp::exec_abort_text({error, command}), resp::ErrorCode::kExecAbort}};
}

Reply reply_too_long() {
  return Reply::error(resp::ErrorCode::kReplyTooLong, {std::to_string(ReplyLimit::bytes())});
}

}  // namespace holdfast::kv
