#include "tools/import/pipeline.hpp"

#include <algorithm>
#include <utility>

#include "resp/reply_writer.hpp"

namespace holdfast::tools::importing {
namespace {

using Role = Pipeline::Command::Role;

constexpr std::size_t kStepBytes = 1 << 20;
constexpr std::size_t kStepsMax = 4;

bool has_role(const Pipeline::Command* command, Role role) {
  return command != nullptr && command->role == role;
}

void take_result(Pipeline::Command* command, const resp::Value& result) {
  if (command == nullptr) return;
  if (const std::string* error = error_in(result)) command->error = *error;
  const auto* number = std::get_if<std::int64_t>(&result.value);
  command->is_declined =
      number != nullptr ? *number == 0 : std::holds_alternative<resp::Value::Null>(result.value);
  command->existing_keys = command->place.may_keep_key ? texts_in(result) : Words();
}

// Records a reply, or each result of EXEC, in the command that it belongs to. Returns true for an
// error that leaves it unknown whether the request was executed.
bool take_reply(Pipeline::Step& step, const resp::Value& reply) {
  const std::size_t at = step.answered++;
  Pipeline::Command* const command = step.sent[at];
  const bool is_exec = step.is_bare ? has_role(command, Role::kExec) : at + 1 == step.sent.size();
  if (const std::string* error = error_in(reply)) {
    std::string& own = is_exec ? step.exec_error : step.own_error;
    if (command != nullptr || own.empty()) (command != nullptr ? command->error : own) = *error;
    const resp::ErrorRow& row = resp::classify_error(*error);
    if (row.is_passing() && step.passing_error.empty()) step.passing_error = *error;
    return row.executed == resp::ErrorRow::Executed::kPerhaps;
  }
  take_result(command, reply);
  if (!is_exec) return false;
  if (command != nullptr && std::holds_alternative<resp::Value::Null>(reply.value)) {
    command->error = "the transaction was not executed, because a watched key changed";
  }
  const auto& results = items_in(reply);
  for (std::size_t back = 1; back <= std::min(results.size(), at); ++back) {
    take_result(step.sent[at - back], results[results.size() - back]);
  }
  return false;
}

void put_own(const Words& words, Pipeline::Step& step, std::string& out) {
  resp::write_request(words, out);
  step.sent.push_back(nullptr);
}

}  // namespace

void Pipeline::Write::add(Command command, Args args) {
  resp::write_request(args, command.request);
  bytes += commands.emplace_back(std::move(command)).request.size();
}

void Pipeline::add(Write write) {
  ++uncut_.writes;
  uncut_.bytes += writes_.emplace_back(std::move(write)).bytes;
  if (uncut_.writes >= kStepWritesMax || uncut_.bytes >= kStepBytes) send(false);
}

// Sends all queued writes. With `is_all_due`, also waits until they are acknowledged. The timeout
// `patience_` applies to each Step separately, because each Cluster::run() awaits at most one Step.
void Pipeline::send(bool is_all_due) {
  const auto is_due = [&] { return is_all_due ? !writes_.empty() : uncut_.writes > 0; };
  const auto advance = [&](Cluster::Node& node) {
    if (!node.is_used) {
      forget_connection();
      guard_.greet(node);
      node.is_used = true;
    }
    try {
      cut_steps();
      transmit(node.link);
      if (!is_due()) return;
      receive(node.link);
      transmit(node.link);
    } catch (const LinkLost&) {
      forget_connection();
      throw;
    } catch (const Interrupted&) {  // NOLINT(bugprone-empty-catch): the connection stays usable
    }
  };
  for (; is_due(); environment_.stop_if_interrupted()) {
    cluster_.run({.patience = patience_}, advance);
  }
}

void Pipeline::cut_steps() {
  while (uncut_.writes > 0 && steps_.size() < kStepsMax) {
    const Writes uncut = writes_at(writes_.size() - uncut_.writes, uncut_.writes);
    Step& step = steps_.emplace_back(Step{.is_bare = !guard_.joins(uncut.front())});
    std::size_t bytes = 0;
    for (const Write& write : uncut) {
      if (step.writes == step_writes_max_ || bytes >= kStepBytes) break;
      if (guard_.joins(write) == step.is_bare) break;
      ++step.writes;
      bytes += write.bytes;
    }
    uncut_ = {uncut_.writes - step.writes, uncut_.bytes - bytes};
  }
}

void Pipeline::transmit(Link& link) {
  std::string out;
  for (std::size_t first = 0; Step & step : steps_) {
    if (step.sent.empty() && (first == 0 || !step.is_bare)) encode(step, first, out);
    if (first > 0 && !is_ordered_) break;
    if (!std::exchange(step.is_closed, true) && !step.is_bare) {
      put_own(guard_.exec_command(), step, out);
    }
    first += step.writes;
  }
  link.send(out);
}

// Appends the requests of `step` to `out`. Each step begins and ends in database 0. So the next
// step starts in database 0, whether or not this step fails.
void Pipeline::encode(Step& step, std::size_t first, std::string& out) {
  const Writes writes = writes_at(first, step.writes);
  std::uint32_t selected = 0;
  const auto select = [&](std::uint32_t database) {
    if (std::exchange(selected, database) == database) return;
    put_own({"SELECT", std::to_string(database)}, step, out);
  };
  if (!step.is_bare) {
    put_own({"MULTI"}, step, out);
    if (cluster_.shard()) put_own({"IMPORT", "SPAN"}, step, out);
    const Words check = guard_.first_command(confirmed_ + first + 1, writes);
    is_ordered_ = !check.empty();
    if (is_ordered_) put_own(check, step, out);
  }
  for (Write& write : writes) {
    for (Command& command : write.commands) {
      if (write.is_dropped || (!step.is_bare && command.role != Role::kPlain)) continue;
      select(command.database);
      out += command.request;
      command.error.clear();
      step.sent.push_back(&command);
    }
  }
  select(0);
}

void Pipeline::receive(Link& link) {
  for (; stale_replies_ > 0; --stale_replies_) link.receive();
  Step& step = steps_.front();
  while (step.answered < step.sent.size()) {
    const resp::Value reply = link.receive();
    if (take_reply(step, reply)) throw LinkLost(*error_in(reply), *error_in(reply));
  }
  const Verdict verdict = step.is_bare || step.passing_error.empty()
                              ? guard_.settle(step, writes_at(0, step.writes))
                              : Verdict{.waits = true};
  const std::string error = step.passing_error.empty() ? step.exec_error : step.passing_error;
  step.is_closed = false;
  if (verdict.waits && verdict.done == 0) throw LinkLost(error, error);
  is_in_doubt_ = false;
  step_writes_max_ = verdict.halves ? std::max<std::size_t>(step.writes / 2, 1)
                                    : std::min(2 * step_writes_max_, kStepWritesMax);
  const bool is_whole = verdict.done == step.writes;
  steps_.pop_front();
  if (verdict.done > 0) confirmed_offset_ = writes_[verdict.done - 1].offset;
  confirmed_ += verdict.done;
  writes_.erase(writes_.begin(), writes_at(0, verdict.done).end());
  if (!is_whole) take_back_steps(link);
  if (verdict.waits) throw LinkLost(error, error);
}

// After a step has failed, cancels all later steps, so that their writes can be sent in new steps.
// A step whose transaction is still open gets a DISCARD. If a step's EXEC was already sent, the
// target rejects that step anyway, because the preceding step is missing.
void Pipeline::take_back_steps(Link& link) {
  std::string out;
  for (Step& step : std::exchange(steps_, {})) {
    if (!step.sent.empty() && !step.is_closed) put_own({"DISCARD"}, step, out);
    stale_replies_ += step.sent.size();
  }
  uncut_ = {writes_.size(), 0};
  for (const Write& write : writes_) uncut_.bytes += write.bytes;
  link.send(out);
}

// Marks all steps as unsent after the connection is lost. Their writes are not regrouped, because
// the target recognizes a retry within a session only if the transaction is identical.
void Pipeline::forget_connection() {
  is_in_doubt_ = !doubtful_writes().empty();
  for (Step& step : steps_) step = {.writes = step.writes, .is_bare = step.is_bare};
  stale_replies_ = 0;
  guard_.check_repeatable(!steps_.empty() && steps_.front().is_bare);
}

Pipeline::Writes Pipeline::doubtful_writes() {
  const bool is_doubtful = !steps_.empty() && (is_in_doubt_ || steps_.front().is_closed);
  return writes_at(0, is_doubtful ? steps_.front().writes : 0);
}

Pipeline::Writes Pipeline::writes_at(std::size_t first, std::size_t count) {
  const auto begin = writes_.begin() + static_cast<std::ptrdiff_t>(first);
  return {begin, begin + static_cast<std::ptrdiff_t>(count)};
}

}  // namespace holdfast::tools::importing
