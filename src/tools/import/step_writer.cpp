#include "tools/import/step_writer.hpp"

#include <utility>

#include "base/integer.hpp"
#include "resp/request_parser.hpp"

namespace holdfast::tools::importing {
namespace {

// Returns the name and the first argument of a command.
std::string describe_command(const Pipeline::Command* command) {
  resp::RequestParser parser({.argument_bytes_max = SIZE_MAX / 2, .command_bytes_max = SIZE_MAX});
  if (command != nullptr) parser.feed(command->request);
  if (parser.next() != resp::RequestParser::Event::kCommand) return "a write";
  const Args args = parser.args();
  return std::string(args[0]) + (args.size() > 1 ? " " + in_quotes(args[1]) : "");
}

struct FailedCommand {
  const Pipeline::Command* command;  // null if it is not known
  std::string error;
  bool is_executed = false;  // the command ran within EXEC, and failed with an error of its own
};

// Finds the command that made a batch's transaction fail. Either the command was rejected when it
// was queued, or the error of EXEC gives its position in the transaction.
FailedCommand find_failed_command(const Pipeline::Step& step) {
  for (const Pipeline::Command* command : step.sent) {
    if (command != nullptr && !command->error.empty()) return {command, command->error};
  }
  const auto [cause, number] =
      resp::quoted_error(step.own_error.empty() ? step.exec_error : step.own_error);
  const bool is_known = number && *number < step.sent.size() && step.sent[*number] != nullptr;
  return {is_known ? step.sent[*number] : nullptr, std::string(cause), is_known};
}

}  // namespace

StepWriter::StepWriter(Environment& environment, Cluster& cluster, const ImportRecord& begun,
                       std::size_t master, bool skips_errors)
    : environment_(environment),
      pipeline_(environment, cluster, *this, Attempts::kForever),
      owner_(std::to_string(begun.number)),
      master_words_(begun.masters.size() == 1 ? Words() : Words{"MASTER", std::to_string(master)}),
      skips_errors_(skips_errors),
      stream_(begun.masters.at(master).position.id),
      first_offset_(begun.masters.at(master).position.offset),
      database_(begun.masters.at(master).database) {}

void StepWriter::use_stream(const std::string& id) {
  flush();
  open_ = {};
  stream_ = id;
  snapshot_words_.clear();
}

void StepWriter::name_snapshot(const Position& position, const DatabaseChoice& databases) {
  snapshot_words_ = {"SNAPSHOT", position.id, std::to_string(position.offset)};
  if (!databases.source) return;
  snapshot_words_.insert(snapshot_words_.end(), {"ONLY", std::to_string(*databases.source)});
  if (!databases.target) return;
  snapshot_words_.insert(snapshot_words_.end(), {"INTO", std::to_string(*databases.target)});
}

void StepWriter::add(Pipeline::Command command, Args args) {
  open_.add(std::move(command), args);
  if (stream_.empty()) end_write(0, 0);
}

void StepWriter::end_write(std::uint64_t offset, std::uint32_t database) {
  open_.offset = offset;
  open_.database = database_ = database;
  pipeline_.add(std::exchange(open_, {}));
}

Words StepWriter::first_command(std::uint64_t first, Pipeline::Writes writes) {
  Words words{"IMPORT",
              "STEP",
              owner_,
              std::to_string(first),
              std::to_string(first + writes.size() - 1),
              stream_,
              std::to_string(writes.back().offset),
              std::to_string(writes.back().database)};
  if (first == lenient_ && writes.size() == 1) words.emplace_back("LENIENT");
  words.insert(words.end(), master_words_.begin(), master_words_.end());
  words.insert(words.end(), snapshot_words_.begin(), snapshot_words_.end());
  return words;
}

Pipeline::Verdict StepWriter::settle(const Pipeline::Step& step, Pipeline::Writes writes) {
  using enum resp::ErrorCode;
  if (step.exec_error.empty()) return {.done = step.writes};
  const FailedCommand failed = find_failed_command(step);
  const resp::ErrorCode code = resp::classify_error(failed.error).code;
  const std::uint64_t confirmed = pipeline_.confirmed();
  if (code == kImportEnded) throw ImportEnded("the import was ended");
  if (code == kImportTaken) throw Failure("another `holdfast import` has taken over");
  // The target has already executed a batch whose reply was lost. The error says how many writes
  // it has stored, so continue from there.
  if (code == kImportAt) {
    const auto stored = parse_unsigned<std::uint64_t>(resp::error_detail(failed.error, 0));
    if (!stored || *stored < confirmed || *stored - confirmed > pipeline_.unconfirmed()) {
      throw Failure("the cluster is not the one to which the earlier writes went");
    }
    return {.done = *stored - confirmed};
  }
  if (step.writes > 1) return {.halves = true};
  const auto& commands = writes.front().commands;
  const Pipeline::Command* first = commands.empty() ? nullptr : &commands.front();
  const std::string text =
      describe_command(failed.command != nullptr ? failed.command : first) +
      (stream_.empty() ? " in the snapshot" : " after offset " + std::to_string(stored_offset())) +
      " has failed: " + with_remedy(failed.error);
  // Tolerate an FT.* command for an unknown index, by resending it with its errors ignored. The
  // source may have executed the command and then dropped the index, both before the import copied
  // the index definitions.
  if (failed.is_executed && text.starts_with("FT.") && code == kUnknownIndex &&
      lenient_ != confirmed + 1) {
    lenient_ = confirmed + 1;
    return {.halves = true};
  }
  if (!failed.is_executed && code == kUnknownCommand) throw Failure(text + kHowToLeaveOut);
  if (!failed.is_executed || lenient_ == confirmed + 1) throw Failure(text);
  if (!skips_errors_) throw Failure(text + ". --skip-failed-writes goes on without it");
  environment_.notice(text +
                      ". It is skipped, like any other command of its transaction that fails");
  lenient_ = confirmed + 1;
  return {.halves = true};
}

}  // namespace holdfast::tools::importing
