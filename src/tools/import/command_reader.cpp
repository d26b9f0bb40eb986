#include "tools/import/command_reader.hpp"

#include <algorithm>
#include <new>
#include <utility>

#include "frontend/core/local_command.hpp"
#include "kv/core/text.hpp"
#include "kv/request/command_table.hpp"

namespace holdfast::tools::importing {
namespace {

// The parser's limits are generous, because the target decides which commands are too large.
resp::RequestLimits limits_of(const CommandFormat& format, bool has_text) {
  return {.bulk_bytes_max = static_cast<std::int64_t>(format.argument_bytes_max),
          .line_bytes_max = has_text ? format.argument_bytes_max : 1 << 20,
          .allows_comments = true,
          .arguments_max = INT32_MAX,
          .argument_bytes_max = format.kept_bytes_max,
          .command_bytes_max = SIZE_MAX,
          .allows_lone_cr = has_text};
}

}  // namespace

CommandReader::CommandReader(std::string_view file, std::uint64_t offset, Destination& destination,
                             CommandFormat format)
    : destination_(destination),
      format_(format),
      parser_(limits_of(format, format.may_be_typed)),
      next_{.file = file, .number = 1, .offset = offset, .count = 1},
      fed_(offset) {}

void CommandReader::feed(std::string_view bytes,
                         const std::function<void(std::uint64_t)>& reached) {
  constexpr std::uint64_t kZerosAtOnce = 256 << 10;
  if (bytes.find_first_not_of('\0') == std::string_view::npos) {
    zeros_ += bytes.size();
    return;
  }
  try {
    while (zeros_ > 0) {
      const std::string zeros(std::min(zeros_, kZerosAtOnce), '\0');
      zeros_ -= zeros.size();
      parse(zeros, reached);
    }
    parse(bytes, reached);
  } catch (const std::bad_alloc&) {
    throw Failure(next_.text() + " is damaged, or too large for the memory");
  }
}

void CommandReader::parse(std::string_view bytes,
                          const std::function<void(std::uint64_t)>& reached) {
  using Event = resp::RequestParser::Event;
  parser_.feed(bytes);
  fed_ += bytes.size();
  for (Event event = parser_.next(); event != Event::kNeedMore; event = parser_.next()) {
    if (event == Event::kError) fail(parser_.error(), is_typed_);
    has_skipped_ = has_skipped_ || event == Event::kTooLarge;
    if (event == Event::kCommand) {
      const Args args = parser_.args();
      check_form(args);
      take(args);
    }
    ++next_.number;
    next_.offset = fed_ - parser_.unread_bytes();
    if (reached && transaction_.empty()) reached(next_.offset);
  }
}

// Rejects an inline command that is really a fragment of a corrupt RESP command, such as "$5".
void CommandReader::check_form(Args args) {
  const bool is_line = parser_.is_inline();
  if (next_.number == 1 && format_.may_be_typed) {
    const frontend::ClientCall call = frontend::resolve(args);
    is_typed_ = is_line;
    begins_with_unknown_ = is_line && args.size() == 1 && call.spec() == nullptr;
    parser_.set_limits(limits_of(format_, is_typed_));
  }
  if (is_line && !is_typed_) fail("it does not begin with '*' like the others", false);
  const bool is_length = is_line && args.size() == 1 && args[0].size() > 1 && args[0][0] == '$' &&
                         args[0].find_first_not_of("0123456789", 1) == std::string_view::npos;
  if (is_length || (next_.number == 2 && begins_with_unknown_ && !is_line)) {
    fail("the line before it is a damaged part of the protocol", false);
  }
}

void CommandReader::fail(const std::string& cause, bool is_typo) const {
  const std::string text = next_.text() + " is malformed: " + cause;
  if (is_typo) throw Mistyped(text);
  throw Failure(text);
}

void CommandReader::take(Args args) {
  const auto is = [&](std::string_view name) {
    return args.size() == 1 && kv::same_word(args[0], name);
  };
  if (transaction_.empty() && !is("multi")) return destination_.add(next_, args);
  if (is("discard")) return transaction_.clear();
  if (is("multi") && !transaction_.empty()) {
    throw Mistyped("the transaction that begins with " + transaction_.front().place.text() +
                   " has no EXEC before the next MULTI");
  }
  transaction_.push_back({next_, {args.begin(), args.end()}});
  const kv::Call call = kv::parse_call(args);
  if (call.args.size() != 1 || !kv::same_word(call.args[0], "exec")) return;
  for (const Queued& queued : std::exchange(transaction_, {})) {
    destination_.add(queued.place,
                     std::vector<std::string_view>(queued.words.begin(), queued.words.end()));
  }
}

void CommandReader::finish(bool needs_last_line_break) {
  bool is_cut = parser_.is_within_command() || zeros_ > 0;
  if (is_cut && zeros_ == 0 && !needs_last_line_break) {
    // The last line lacks its line break, so add one. If the line still fails to parse:
    // - Normally, report the input as truncated.
    // - If the line has a CR inside quotes (`spans_lines`), report a syntax error. The file
    //   probably has CR line ends, and an unclosed quote has swallowed all later lines.
    const bool spans_lines = parser_.has_quoted_cr();
    parser_.feed("\r\n");
    const auto event = parser_.next();
    if (event == resp::RequestParser::Event::kCommand) {
      check_form(parser_.args());
      take(parser_.args());
      next_.offset = fed_;
    }
    if (event == resp::RequestParser::Event::kError && spans_lines) fail(parser_.error(), true);
    is_cut = event == resp::RequestParser::Event::kError || parser_.is_within_command();
  }
  if (!transaction_.empty()) {
    throw TruncatedInput("the input ends within the transaction that begins with " +
                         transaction_.front().place.text() +
                         ", so none of its commands is executed");
  }
  if (!is_cut) return;
  throw TruncatedInput("the input ends within command " + std::to_string(next_.number) +
                       ", which begins at " + Place{next_.file, 0, next_.offset}.text());
}

}  // namespace holdfast::tools::importing
