#include "tools/import/step_writer.hpp"

#include <algorithm>
#include <utility>

#include "base/integer.hpp"
#include "resp/reply_writer.hpp"
#include "resp/request_parser.hpp"

namespace holdfast::tools::importing {
namespace {

constexpr std::size_t kStepWritesMax = 500;
constexpr std::size_t kStepBytes = 512 << 10;
constexpr std::size_t kStepsUnderWayMax = 4;

// Returns the number that follows `words` in an error of the cluster.
std::optional<std::uint64_t> number_after(std::string_view error, std::string_view words) {
  const std::size_t at = error.rfind(words);
  if (at == std::string_view::npos) return std::nullopt;
  error.remove_prefix(at + words.size());
  return parse_unsigned<std::uint64_t>(error.substr(0, error.find_first_not_of("0123456789")));
}

// Returns the name and the first argument of a command among the requests.
std::string describe_command(std::string_view requests, std::size_t number) {
  resp::RequestParser parser({.argument_bytes_max = SIZE_MAX / 2, .command_bytes_max = SIZE_MAX});
  parser.feed(requests);
  for (std::size_t i = 0; i < std::max<std::size_t>(number, 1); ++i) {
    if (parser.next() != resp::RequestParser::Event::kCommand) return "a command";
  }
  const Args args = parser.args();
  return std::string(args[0]) + (args.size() > 1 ? " " + in_quotes(args[1]) : "");
}

}  // namespace

StepWriter::StepWriter(Environment& environment, Cluster& cluster, const Fields& begun,
                       const Target& target, bool skips_errors)
    : environment_(environment),
      cluster_(cluster),
      owner_(begun.text("owner")),
      databases_(target.databases),
      skips_errors_(skips_errors),
      stream_(begun.text("replication-id")),
      step_writes_max_(kStepWritesMax) {
  open_.offset = stored_.offset = begun.number("offset");
  open_.database = stored_.database = static_cast<std::uint32_t>(begun.number("database"));
}

void StepWriter::use_stream(const std::string& id) {
  flush();
  stream_ = id;
}

void StepWriter::add(const Place& /*place*/, Args args) {
  const auto is = [&](std::string_view name) { return kv::same_word(args[0], name); };
  if (is("multi") || is("exec")) return;
  if (is("select") && args.size() == 2) {
    const auto database = kv::parse_database(args[1], databases_);
    if (!database) {
      flush();
      throw Failure("the source uses database " + in_quotes(args[1]) +
                    ", which the cluster does not " +
                    "have. The servers' option --databases sets how many there are");
    }
    open_.database = *database;
  }
  resp::write_request(args, open_.requests);
  ++open_.commands;
  if (stream_.empty()) end_write(0);
}

void StepWriter::end_write(std::uint64_t offset) {
  open_.offset = offset;
  ++unsent_.writes;
  unsent_.bytes += open_.requests.size();
  writes_.push_back(std::exchange(open_, {.offset = offset, .database = open_.database}));
  if (unsent_.writes >= kStepWritesMax || unsent_.bytes >= kStepBytes) send_steps(false);
}

void StepWriter::send_steps(bool are_all_due) {
  for (bool is_told = false; are_all_due ? !writes_.empty() : unsent_.writes > 0;) {
    environment_.stop_if_interrupted();
    try {
      if (!link_) link_.emplace(connect(cluster_));
      unsent_.writes > 0 && steps_.size() < kStepsUnderWayMax ? send_step() : receive_step();
    } catch (const LinkLost& lost) {
      if (!std::exchange(is_told, true))
        environment_.notice(std::string("waiting for the cluster: ") + lost.what());
      start_over();
      environment_.pause(std::chrono::milliseconds(50));
    }
  }
}

void StepWriter::send_step() {
  const std::size_t first = writes_.size() - unsent_.writes;
  const bool is_lenient = writes_[first].is_lenient;
  const std::size_t writes_max = std::min(is_lenient ? 1 : step_writes_max_, unsent_.writes);
  Step step;
  std::size_t bytes = 0;
  for (; step.writes < writes_max && bytes < kStepBytes; ++step.writes) {
    step.commands += writes_[first + step.writes].commands;
    bytes += writes_[first + step.writes].requests.size();
  }
  const Write& last = writes_[first + step.writes - 1];
  const std::uint32_t database = first == 0 ? stored_.database : writes_[first - 1].database;
  Words guard{"IMPORT",
              "STEP",
              owner_,
              std::to_string(stored_.writes + first + 1),
              std::to_string(stored_.writes + first + step.writes),
              stream_,
              std::to_string(last.offset),
              std::to_string(last.database)};
  if (is_lenient) guard.emplace_back("LENIENT");
  std::string requests;
  resp::write_request(Words{"SELECT", std::to_string(database)}, requests);
  resp::write_request(Words{"MULTI"}, requests);
  resp::write_request(guard, requests);
  for (std::size_t i = 0; i < step.writes; ++i) requests += writes_[first + i].requests;
  resp::write_request(Words{"EXEC"}, requests);
  unsent_.writes -= step.writes;
  unsent_.bytes -= bytes;
  steps_.push_back(step);
  link_->send(requests);
}

void StepWriter::receive_step() {
  constexpr std::size_t kRepliesBefore = 3;  // to SELECT, MULTI and IMPORT STEP
  const Step step = steps_.front();
  steps_.pop_front();
  for (std::size_t i = 0; i <= kRepliesBefore + step.commands; ++i) {
    const resp::Value reply = link_->receive();
    const std::string* error = error_in(reply);
    if (error == nullptr) continue;
    if (resp::classify_error(*error).is_passing()) throw LinkLost(link_->name() + ": " + *error);
    const bool is_of_exec = i == kRepliesBefore + step.commands;
    const std::size_t failed = is_of_exec ? number_after(*error, "(command ").value_or(1) - 1
                                          : std::max(i + 1, kRepliesBefore) - kRepliesBefore;
    start_over();
    return handle_error(step, *error, failed);
  }
  confirm(step.writes);
  step_writes_max_ = std::min(2 * step_writes_max_, kStepWritesMax);
}

void StepWriter::handle_error(const Step& step, const std::string& error, std::size_t failed) {
  constexpr std::string_view kAborted = "EXECABORT Transaction discarded because of: ";
  const std::string cause = error.substr(error.starts_with(kAborted) ? kAborted.size() : 0);
  if (cause.starts_with("IMPORTENDED")) throw ImportEnded("the import was ended");
  if (cause.starts_with("IMPORTTAKEN")) throw Failure("another `holdfast import` has taken over");
  if (cause.starts_with("IMPORTAT ")) {
    // A step whose reply was lost has been executed.
    const std::uint64_t writes = number_after(cause, "IMPORTAT ").value_or(0);
    if (writes < stored_.writes || writes - stored_.writes > writes_.size()) {
      throw Failure("the cluster is not the one to which the earlier writes went");
    }
    confirm(writes - stored_.writes);
    return start_over();
  }
  if (step.writes > 1) {
    step_writes_max_ = step.writes / 2;
    return;
  }
  Write& write = writes_.front();
  const std::string place =
      stream_.empty() ? "in the snapshot" : "after offset " + std::to_string(stored_.offset);
  const std::size_t end = cause.rfind(" (command ");
  const std::string text = describe_command(write.requests, failed) + " " + place +
                           " has failed: " + with_remedy(cause.substr(0, end));
  // Only the errors of a command itself name its number. Those of limits are never skipped.
  const bool is_skippable = (end != std::string::npos && failed > 0) ||
                            (!skips_errors_ && cause.starts_with("ERR unknown command"));
  if (!is_skippable || write.is_lenient) throw Failure(text);
  if (!skips_errors_) throw Failure(text + ". --skip-unsupported goes on without it");
  environment_.notice(text +
                      ". It is skipped, like any other command of its transaction that fails");
  write.is_lenient = true;
}

void StepWriter::confirm(std::uint64_t writes) {
  for (; writes > 0; --writes) {
    stored_ = {stored_.writes + 1, writes_.front().offset, writes_.front().database};
    writes_.pop_front();
  }
}

void StepWriter::start_over() {
  link_.reset();
  steps_.clear();
  unsent_ = {writes_.size(), 0};
  for (const Write& write : writes_) unsent_.bytes += write.requests.size();
}

}  // namespace holdfast::tools::importing
