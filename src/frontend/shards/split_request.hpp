#pragma once

#include <optional>
#include <string>
#include <vector>

#include "kv/core/call.hpp"

namespace holdfast::frontend {

// Splits a command with kv::flag::kSplits, such as MGET or DEL, into one command for each slot.
class SplitRequest {
 public:
  struct Part {
    std::uint16_t slot = 0;
    std::string command;            // kv::LoggedWords, encoded by kv::put_command()
    std::vector<std::size_t> keys;  // the indexes of this part's keys among the command's keys
  };

  // Returns an error if the arguments alone show that a part would fail. The caller can then reject
  // the command before any part is executed.
  static std::optional<kv::Reply> find_error(const kv::Call& call);
  explicit SplitRequest(const kv::Call& call);  // REQUIRES: find_error(call) returns nullopt

  std::vector<Part>& parts() { return parts_; }
  // Takes the reply to one part. Returns true once all parts are answered.
  bool add(std::size_t part, kv::Reply reply);
  // Returns the merged reply, or UNKNOWN for a write that may have been executed only in part.
  kv::Reply outcome();

 private:
  std::vector<Part> parts_;
  std::size_t keys_ = 0;
  std::size_t answered_ = 0;
  bool is_write_;
  bool may_have_written_ = false;
  kv::Reply whole_;
  std::optional<kv::Reply> error_;  // the first error that a part got
};

}  // namespace holdfast::frontend
