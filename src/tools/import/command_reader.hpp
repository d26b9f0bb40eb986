#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "resp/request_parser.hpp"
#include "tools/import/destination.hpp"

namespace holdfast::tools::importing {

// Reads the commands of an append-only file or a replication stream, or typed ones. It passes a
// transaction on only when its EXEC has arrived, and skips comments, such as timestamps.
class CommandReader {
 public:
  // `offset` is that of the first byte that is fed.
  CommandReader(std::string_view file, std::uint64_t offset, Destination& destination);

  // Calls `reached`, if it is set, with the offset after each command or whole transaction. Throws
  // Failure if a command is malformed.
  void feed(std::string_view bytes, const std::function<void(std::uint64_t)>& reached = {});
  // Throws CutOff if the input has ended within a command or a transaction. People often leave out
  // the last line break, but Redis never does.
  void finish(bool needs_last_line_break);

 private:
  struct Queued {
    Place place;
    std::vector<std::string> words;
  };

  void take(Args args);

  Destination& destination_;
  resp::RequestParser parser_;
  Place next_;
  std::uint64_t fed_;                // the offset after the last byte that was fed
  bool is_typed_ = false;            // the first command was a line of text
  std::vector<Queued> transaction_;  // from its MULTI on
};

}  // namespace holdfast::tools::importing
