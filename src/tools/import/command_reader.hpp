#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "resp/request_parser.hpp"
#include "tools/import/destination.hpp"

namespace holdfast::tools::importing {

// A line that somebody has typed is malformed. The input is not damaged.
struct Mistyped : Failure {
  using Failure::Failure;
};

struct CommandFormat {
  bool may_be_typed = false;  // the first command decides whether lines of text are allowed
  // A longer argument is damage.
  std::size_t argument_bytes_max = std::size_t{1} << 40;
  // A command with a longer argument is skipped, and takes no memory.
  std::size_t kept_bytes_max = SIZE_MAX;
};

// Reads the commands of an append-only file or a replication stream, or typed ones. It passes a
// transaction on only when its EXEC has arrived, and skips comments, such as timestamps.
class CommandReader {
 public:
  // `offset` is that of the first byte that is fed.
  CommandReader(std::string_view file, std::uint64_t offset, Destination& destination,
                CommandFormat format = {});

  // Calls `reached`, if it is set, with the offset after each command or whole transaction. Throws
  // Failure if a command is malformed.
  void feed(std::string_view bytes, const std::function<void(std::uint64_t)>& reached = {});
  // Throws TruncatedInput if the input has ended within a command or a transaction. People often
  // leave out the last line break, but Redis never does.
  void finish(bool needs_last_line_break);

  std::uint64_t offset() const { return next_.offset; }  // after the last whole command
  bool is_typed() const { return is_typed_; }
  bool has_skipped() const { return has_skipped_; }

 private:
  struct Queued {
    Place place;
    std::vector<std::string> words;
  };

  void parse(std::string_view bytes, const std::function<void(std::uint64_t)>& reached);
  void check_form(Args args);
  [[noreturn]] void fail(const std::string& cause, bool is_typo) const;
  void take(Args args);

  Destination& destination_;
  CommandFormat format_;
  resp::RequestParser parser_;
  Place next_;
  std::uint64_t fed_;        // the offset after the last byte that the parser has got
  std::uint64_t zeros_ = 0;  // that follow it; a crash may leave any number at the end of a file
  bool is_typed_ = false;    // the first command was a line of text
  bool begins_with_unknown_ = false;
  bool has_skipped_ = false;
  std::vector<Queued> transaction_;  // from its MULTI on
};

}  // namespace holdfast::tools::importing
