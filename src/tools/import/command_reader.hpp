#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "resp/request_parser.hpp"
#include "tools/import/destination.hpp"

namespace holdfast::tools::importing {

// A syntax error in a handwritten command, as opposed to corruption of the input.
struct Mistyped : Failure {
  using Failure::Failure;
};

struct CommandFormat {
  // Whether the input may be handwritten, with inline commands. The first command decides: inline
  // commands are accepted only if the input begins with one.
  bool may_be_typed = false;
  // An argument longer than this is treated as corruption.
  std::size_t argument_bytes_max = std::size_t{1} << 40;
  // A command with an argument longer than this is skipped without being buffered.
  std::size_t kept_bytes_max = SIZE_MAX;
};

// Parses commands from an append-only file, a replication stream or handwritten ("typed") text. It
// forwards a transaction only once its EXEC has arrived, and skips comments, such as timestamps.
class CommandReader {
 public:
  // `offset` is the position in the input of the first byte passed to feed().
  CommandReader(std::string_view file, std::uint64_t offset, Destination& destination,
                CommandFormat format = {});

  // Calls `reached`, if it is set, with the offset after each command or whole transaction. Throws
  // Failure if a command is malformed.
  void feed(std::string_view bytes, const std::function<void(std::uint64_t)>& reached = {});
  // Throws TruncatedInput if the input has ended within a command or a transaction. With
  // `needs_last_line_break`, a missing final line break counts as truncation too. Set that flag for
  // input that Redis wrote, but not for handwritten input.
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
  std::uint64_t fed_;  // the offset after the last byte that the parser has got
  // The number of zero bytes after `fed_` that are held back from the parser. A crash may leave any
  // number of zeros at the end of a file, so the parser gets them only if other bytes follow.
  std::uint64_t zeros_ = 0;
  bool is_typed_ = false;  // the first command was an inline command
  bool begins_with_unknown_ = false;
  bool has_skipped_ = false;
  std::vector<Queued> transaction_;  // the open transaction, starting with its MULTI
};

}  // namespace holdfast::tools::importing
