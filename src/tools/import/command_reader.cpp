#include "tools/import/command_reader.hpp"

#include <utility>

#include "kv/core/text.hpp"
#include "kv/machine/command_table.hpp"

namespace holdfast::tools::importing {
namespace {

// The limits of the cluster decide what is too large.
resp::RequestLimits widest_limits() {
  constexpr std::size_t kLargest = std::size_t{1} << 40;
  return {.bulk_bytes_max = kLargest,
          .line_bytes_max = 1 << 30,
          .allows_comments = true,
          .arguments_max = INT32_MAX,
          .argument_bytes_max = kLargest,
          .command_bytes_max = kLargest};
}

}  // namespace

CommandReader::CommandReader(std::string_view file, std::uint64_t offset, Destination& destination)
    : destination_(destination),
      parser_(widest_limits()),
      next_{.file = file, .number = 1, .offset = offset, .count = 1},
      fed_(offset) {}

void CommandReader::feed(std::string_view bytes,
                         const std::function<void(std::uint64_t)>& reached) {
  using Event = resp::RequestParser::Event;
  parser_.feed(bytes);
  fed_ += bytes.size();
  for (Event event = parser_.next(); event != Event::kNeedMore; event = parser_.next()) {
    if (event != Event::kCommand) throw Failure(next_.text() + " is malformed: " + parser_.error());
    if (next_.number == 1) is_typed_ = parser_.is_inline();
    // The words that a damaged count leaves over would pass for typed commands.
    if (parser_.is_inline() && !is_typed_) {
      throw Failure(next_.text() + " is malformed: it does not begin with '*' like the others");
    }
    take(parser_.args());
    ++next_.number;
    next_.offset = fed_ - parser_.unread_bytes();
    if (reached && transaction_.empty()) reached(next_.offset);
  }
}

void CommandReader::take(Args args) {
  const auto is = [&](std::string_view name) {
    return args.size() == 1 && kv::same_word(args[0], name);
  };
  if (transaction_.empty() && !is("multi")) return destination_.add(next_, args);
  if (is("discard")) return transaction_.clear();
  if (is("multi") && !transaction_.empty()) {
    throw Failure("the transaction that begins with " + transaction_.front().place.text() +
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
  bool is_cut = parser_.is_within_command();
  if (is_cut && !needs_last_line_break) {
    parser_.feed("\r\n");
    const auto event = parser_.next();
    if (event == resp::RequestParser::Event::kCommand) take(parser_.args());
    is_cut = event == resp::RequestParser::Event::kError || parser_.is_within_command();
  }
  if (!transaction_.empty()) {
    throw CutOff("the input ends within the transaction that begins with " +
                 transaction_.front().place.text() + ", so none of its commands is executed");
  }
  if (!is_cut) return;
  throw CutOff("the input ends within command " + std::to_string(next_.number) +
               ", which begins at " + Place{next_.file, 0, next_.offset}.text());
}

}  // namespace holdfast::tools::importing
