#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "collection/pass_meter.hpp"
#include "kv/core/memory_growth.hpp"
#include "kv/core/reply.hpp"
#include "kv/core/request_limits.hpp"

namespace holdfast::kv {

// The Holdfast-specific limits that can abort a transaction or a script.
enum class Limit : std::uint8_t {
  kWork,
  kThrottle,  // the lower work limit of a throttled script
  kReplies,   // the total size of a transaction's replies
  kOneReply,  // the size of a single command's reply
  kMessages,
  kScriptMemory,
  kMemory,      // maxmemory
  kDisk,        // the room for data on the disks, with data tiering
  kLoad,        // see LoadLimit
  kUnreadable,  // a cold value can't be read; unlike the others, this happens at one node only
  kValueSize,
  kOfCommand,  // a fixed limit of one command; see stop_for()
};

// Counts what one transaction or script has used of its limits. The scripts in a transaction share
// its budget. Once a limit is reached, no further command is executed, and the
// whole request is undone; see kv/request/request.cpp.
class RequestBudget {
 public:
  RequestBudget(const RequestLimits& limits, const MemoryGrowth& growth);

  // Charges `work`, in units of about a nanosecond. Returns false if any limit is reached.
  bool spend(std::uint64_t work) {
    if (work > work_left_) stop(Limit::kWork);
    work_left_ -= std::min(work, work_left_);
    return !reached_;
  }
  void give_back(std::uint64_t work) { work_left_ += work; }  // refunds work after spend()
  std::uint64_t work_left() const { return work_left_; }
  std::uint64_t work_done() const { return limits_.work() - work_left_; }
  // Allows at most `work` to be spent until end_throttle().
  void begin_throttle(std::uint64_t work) {
    withheld_ = work_left_ - std::min(work, work_left_);
    work_left_ -= withheld_;
  }
  void end_throttle() {
    if (withheld_ != 0 && reached_ == Limit::kWork) reached_ = Limit::kThrottle;
    work_left_ += std::exchange(withheld_, 0);
  }

  void add_reply(std::size_t bytes) {
    reply_bytes_ += bytes;
    if (reply_bytes_ > reply_bytes_max_) stop(Limit::kReplies);
  }
  // `bytes` is the total size of the messages that the request has published so far.
  void note_messages(std::size_t bytes) {
    if (bytes > reply_bytes_max_) stop(Limit::kMessages);
  }
  std::uint64_t script_memory_bytes() const { return script_memory_bytes_; }
  MemoryGrowth& growth() { return growth_; }
  collection::PassMeter& passes() { return passes_; }

  // Stops the request. Only the first limit reached is recorded.
  void stop(Limit limit) {
    if (!reached_) reached_ = limit;
  }
  // Stops the request because a command failed with `error` at a limit that Redis does not have.
  void stop_for(const std::string& error) {
    if (!reached_) error_ = error;
    stop(Limit::kOfCommand);
  }
  void set_disk_remedy(std::string remedy) { error_ = std::move(remedy); }  // for Limit::kDisk
  std::optional<Limit> reached() const { return reached_; }
  Reply refusal(Limit limit, bool is_transaction, std::uint32_t rules) const;

 private:
  const RequestLimits& limits_;
  std::uint64_t work_left_;
  std::uint64_t withheld_ = 0;
  std::uint64_t reply_bytes_ = 0;
  std::uint64_t reply_bytes_max_;
  std::uint64_t script_memory_bytes_;
  MemoryGrowth growth_;
  collection::PassMeter passes_;
  std::optional<Limit> reached_;
  std::string error_;
};

}  // namespace holdfast::kv
