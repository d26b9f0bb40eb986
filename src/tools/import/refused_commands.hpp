#pragma once

#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/import/destination.hpp"

namespace holdfast::tools::importing {

// A command that `holdfast import` sends, or a whole transaction.
struct StreamCommand {
  // `db` is the selected database. REQUIRES: `args` is not empty.
  StreamCommand(const Place& at, std::span<const std::string_view> args, std::uint32_t db = 0);
  // A command that is not in the input.
  static StreamCommand select(std::uint32_t database);

  // Adds the next command of a transaction. REQUIRES: this object began with MULTI.
  void append(const StreamCommand& next);

  // Whether the result depends on which of the two is executed first: both may write the same key.
  bool conflicts_with(const StreamCommand& other) const;

  Place place;
  std::vector<Place> later;  // of the commands after MULTI
  std::uint32_t database;    // the one that is selected after this command
  bool is_select;
  std::string request;

 private:
  bool writes_ = true;
  // An unknown command, or one that names no key, may write any key.
  bool writes_all_ = true;
  std::vector<std::uint64_t> keys_;  // checksums of the keys
};

// Collects the commands that the cluster refused without executing them, to be sent again. A
// command is taken out if a later write has overtaken it, since repeating it would change the order
// of the writes.
class RefusedCommands {
 public:
  struct Refused {
    StreamCommand command;
    std::string error;
  };

  // Whether the error means that the command was certainly not executed and may be sent again: the
  // cluster had no leader or was overloaded.
  static bool is_refusal(std::string_view error);

  void add(StreamCommand command, std::string error);
  // Call this when a later command was executed, or may have been. Removes and returns the commands
  // that conflict with it, which must not be sent again.
  std::deque<Refused> overtaken_by(const StreamCommand& later);
  // Removes and returns all commands, in the order in which they were added.
  std::deque<Refused> take() { return std::exchange(commands_, {}); }
  bool empty() const { return commands_.empty(); }

 private:
  std::deque<Refused> commands_;
};

}  // namespace holdfast::tools::importing
