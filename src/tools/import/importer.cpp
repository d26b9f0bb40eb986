#include "tools/import/importer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "frontend/core/local_command.hpp"
#include "frontend/core/text.hpp"
#include "tools/import/export_form.hpp"
#include "tools/import/indexes.hpp"
#include "tools/import/users.hpp"

namespace holdfast::tools::importing {
namespace {

std::uint64_t count_in(Pipeline::Writes writes) {
  std::uint64_t count = 0;
  for (const Pipeline::Write& write : writes) {
    for (const Pipeline::Command& command : write.commands) count += command.place.count;
  }
  return count;
}

bool has_error(const Pipeline::Write& write) {
  return std::ranges::any_of(write.commands, [](const auto& one) { return !one.error.empty(); });
}

// Whether the server may stop sending exactly one reply per request after this command. The import
// could then no longer match replies with their commands.
bool confuses_replies(const frontend::ClientCall& call) {
  using enum frontend::LocalCommand::Kind;
  return call.is(kSubscribe) || call.is(kMonitor) ||
         (call.local != nullptr && call.local->spec.name == "client|reply");
}

// Appends the keys that the command has left as they are.
// REQUIRES: the command is SET … NX, RENAMENX or IMPORT INSERT.
void note_declined(const Pipeline::Command& command, std::vector<DeclinedKey>& keys) {
  if (!command.is_declined && command.existing_keys.empty()) return;
  resp::ReplyParser parser(resp::ReplyLimits{.bulk_bytes_max = INT32_MAX});
  parser.feed(command.request);
  CHECK(parser.next() == resp::ReplyParser::Event::kReply);
  const Words words = texts_in(parser.take());
  if (words[0] == "RENAMENX") {
    keys.push_back({.database = command.database, .name = words[2], .temporary = words[1]});
  } else if (words[0] == "IMPORT") {
    const std::vector<std::string_view> args = frontend::views(words);
    auto existing = command.existing_keys.begin();  // they are in the order of the request
    for (std::size_t at = kFirstRestoredKey; at < args.size(); at += kWordsOfRestoredKey) {
      if (existing == command.existing_keys.end() || *existing != args[at]) continue;
      keys.push_back({command.database, *existing++, restoring_one_key(args, at)});
    }
  } else {
    keys.push_back({command.database, words[1], words});
  }
}

}  // namespace

int Importer::run(const std::function<void()>& produce) {
  const Instant begin = environment_.now();
  std::optional<std::string> failure;
  const auto attempt = [&](const std::function<void()>& work) {
    try {
      work();
    } catch (const Failure& error) {
      if (!failure) failure = error.what();
      environment_.forget_interruption();
    }
  };
  attempt(produce);
  attempt([this] { flush(); });
  if (!failure) attempt([this] { evictions_.check(); });
  const Pipeline::Writes doubtful = pipeline_.doubtful_writes();
  if (!doubtful.empty()) {
    environment_.notice(fmt::format(
        "{} commands, beginning with {}, may or may not have been executed.\nImport them again "
        "only if it does no harm to execute them twice, as with SET.",
        count_in(doubtful), doubtful.front().commands.front().place.text()));
  }
  try {
    if (!stopped_ && !session_.id.empty()) {
      pipeline_.cluster().call({"SESSION", "CLOSE", session_.id}, {.patience = {}});
    }
  } catch (const Failure&) {  // NOLINT(bugprone-empty-catch): the session expires by itself
  }
  const std::chrono::duration<double> taken = environment_.now() - begin;
  environment_.print(fmt::format("{}{} commands answered in {:.1f} s, {} errors\n",
                                 label_of(pipeline_.cluster()), answered_, taken.count(), errors_));
  if (failure) environment_.notice("import stopped: " + *failure);
  if (!doubtful.empty()) return std::to_underlying(Failure::Kind::kUnknown);
  return failure || errors_ > 0 ? 1 : 0;
}

template <class Work>
void Importer::stop_on_failure(const Work& work) {
  if (stopped_) throw Failure(*stopped_);
  try {
    work();
  } catch (const Interrupted&) {
    throw;
  } catch (const Failure& failure) {
    stopped_ = failure.what();
    throw;
  }
}

void Importer::flush() {
  stop_on_failure([this] { pipeline_.flush(); });
}

void Importer::add(const Place& place, Args args) {
  const auto commands = feeds_.replace(args, selected_.number.value_or(0));
  if (!commands) return add_command(place, args);
  for (const auto& words : *commands) {
    add_command(&words == &commands->front() ? place : place.uncounted(), words);
  }
}

void Importer::add_command(const Place& place, Args args) {
  using enum Pipeline::Command::Role;
  const frontend::ClientCall call = frontend::resolve(args);
  const std::string_view local = call.local == nullptr ? "" : call.local->spec.name;
  if (confuses_replies(call)) {
    return report_error(place.text() + ": " + in_quotes(local) + " can't be imported");
  }
  if (local == "quit") return;
  if (local == "select" && args.size() == 2) {
    selected_ = {std::string(args[1]), place, database_named(args[1]), selected_.highest};
    answered_ += place.count;
    if (!selected_.number) check_database();
    return;
  }
  check_database();
  const bool is_within = !open_.commands.empty();
  if (!is_within && is_repeated_definition(call)) {
    answered_ += place.count;
    return;
  }
  Pipeline::Command command{place, selected_.number.value_or(0)};
  if (call.args.size() == 1 && local == (is_within ? "exec" : "multi")) {
    command.role = is_within || call.once ? kExec : kMulti;
    // A SELECT inside the transaction takes effect only if the transaction runs. So switch back to
    // MULTI's database just before EXEC. The connection then ends up in that database either way.
    if (is_within) command.database = open_.commands.front().database;
  }
  if (!tied_from_ &&
      (local == "auth" || local == "hello" || local == "reset" || local == "watch")) {
    flush();
    tied_from_ = pipeline_.confirmed();
  }
  open_.is_bare |= call.once || call.has(kv::flag::kAlone | kv::flag::kBlocking) ||
                   (call.first != nullptr && command.role == kPlain);
  open_.changes_data |= !call.once && call.row != nullptr;
  const bool ends_write = command.role == (is_within ? kExec : kPlain) || (!is_within && call.once);
  open_.add(std::move(command), args);
  if (ends_write) stop_on_failure([this] { pipeline_.add(std::exchange(open_, {})); });
}

// Whether the command creates an index or alias that the target already has in identical form.
// Such a command must not count as an error, because an import may be run twice.
bool Importer::is_repeated_definition(const kv::Call& call) {
  if (call.row == nullptr || !call.is_valid() || call.once || tied_from_) return false;
  if (call.row->name != "ft.create" && call.row->name != "ft.aliasadd") return false;
  flush();
  return has_same_index(pipeline_.cluster(), selected_.number.value_or(0), call.args);
}

// Verifies that the selected database exists. Otherwise a failed SELECT in the pipeline would send
// the following keys to the wrong database.
void Importer::check_database() {
  if (selected_.number && *selected_.number <= selected_.highest) return;
  flush();
  const resp::Value reply = pipeline_.cluster().run({}, [this](Cluster::Node& node) {
    resp::Value answer = node.link.call({"SELECT", selected_.word});
    if (!answer.is_error()) node.link.demand({"SELECT", "0"});
    return answer;
  });
  if (reply.is_error() || !selected_.number) {
    throw Failure(selected_.place.text() + " selects a database that the server does not have: " +
                  (reply.is_error() ? *error_in(reply) : "") +
                  ". The commands before it were imported; those after it were not. The server's "
                  "option --databases sets how many there are");
  }
  selected_.highest = *selected_.number;
}

void Importer::greet(Cluster::Node& node) {
  // Check that this node has the databases used so far, because `databases` is a per-node setting.
  if (selected_.highest > 0) {
    node.link.demand({"SELECT", std::to_string(selected_.highest)});
    node.link.demand({"SELECT", "0"});
  }
  if (session_.is_possible && session_.id.empty()) open_session(node.link);
  // Without a session, the import can't fail over to another node, so allow a busy node more time.
  if (!session_.is_possible) node.link.notice_hangs(std::chrono::seconds(30), {});
}

// Opens a session, and tries each command that batching needs, in case the user's ACL denies one.
void Importer::open_session(Link& link) {
  const auto takes = [&](const Words& words) {
    resp::Value reply = link.call(words);
    if (!reply.is_error()) return std::optional(text_in(reply));
    link.throw_if_passing(reply);
    session_.is_possible = false;
    return std::optional<std::string>();
  };
  const auto id = takes({"SESSION", "OPEN"});
  if (id && takes({"MULTI"})) {
    if (pipeline_.cluster().shard()) takes({"IMPORT", "SPAN"});
    if (!takes({"DISCARD"})) throw LinkLost("the connection stays within MULTI");
    link.demand({"MULTI"});
    if (!takes({"ONCE", *id, "1", "EXEC"})) link.call({"DISCARD"});
  }
  session_.id = id.value_or("");
  session_.request = 2;
}

void Importer::check_repeatable(bool is_bare) {
  if (tied_from_ && pipeline_.confirmed() > *tied_from_) {
    throw Failure("the connection is lost, and with it what AUTH, HELLO or WATCH has set");
  }
  if (is_bare && std::ranges::any_of(pipeline_.doubtful_writes(), &Pipeline::Write::changes_data)) {
    throw Failure("the node has failed during commands that no session could guard");
  }
}

bool Importer::joins(const Pipeline::Write& write) {
  return !write.is_bare && session_.is_possible && !session_.is_paused && !tied_from_;
}

Words Importer::exec_command() {
  const std::string request = std::to_string(session_.request);
  return {"ONCE", session_.id, request, "ACK", request, "EXEC"};
}

// Reports the results of a batch (Step), and decides what to retry. If the batch was sent without a
// transaction ("bare"), only the writes at its end that failed with a transient error are retried.
// Retrying earlier ones would change the order of the writes.
Pipeline::Verdict Importer::settle(const Pipeline::Step& step, Pipeline::Writes writes) {
  if (!step.is_bare && !step.exec_error.empty()) return settle_refused(step, writes);
  const auto is_put_off = [&](const Pipeline::Write& write) {
    return step.is_bare && resp::classify_error(write.commands.back().error).is_passing();
  };
  while (!writes.empty() && is_put_off(writes.back())) writes = {writes.begin(), writes.end() - 1};
  if (!step.is_bare) ++session_.request;
  session_.is_paused = session_.is_paused && std::ranges::any_of(writes, has_error);
  report(writes);
  return {.done = writes.size(), .waits = writes.size() < step.writes};
}

// Handles a batch whose EXEC failed, which means that this attempt has executed none of its writes.
Pipeline::Verdict Importer::settle_refused(const Pipeline::Step& step, Pipeline::Writes writes) {
  using enum resp::ErrorCode;
  const resp::ErrorRow& cause = resp::cause_of_error(step.exec_error);
  if (cause.code == kNoSession && !pipeline_.is_in_doubt()) {
    session_.id.clear();
    return {.waits = true};
  }
  if (cause.code == kNoSession || cause.code == kStaleRequest || cause.code == kRequestReused ||
      !step.own_error.empty()) {
    throw Failure(step.own_error.empty() ? step.exec_error : step.own_error);
  }
  bool is_of_this_node = cause.repeat == resp::ErrorRow::Repeat::kElsewhere;
  for (const Pipeline::Command* command : step.sent) {
    is_of_this_node |= command != nullptr && resp::classify_error(command->error).repeat ==
                                                 resp::ErrorRow::Repeat::kElsewhere;
  }
  // Another node may have executed an earlier attempt. Retry with the same request number, so that
  // the batch is not executed twice.
  if (is_of_this_node && pipeline_.is_in_doubt()) return {.waits = true};
  ++session_.request;
  bool has_dropped = false;
  for (Pipeline::Write& write : writes) {
    if (is_of_this_node || write.is_dropped || !has_error(write)) continue;
    has_dropped = write.is_dropped = true;
    if (write.commands.size() > 1) write.commands.back().error = step.exec_error;
  }
  // If a batch of one write fails, resend the write without a transaction. That yields the
  // command's own error rather than that of EXEC.
  session_.is_paused = !has_dropped && step.writes == 1;
  return {.halves = !has_dropped};
}

void Importer::report(Pipeline::Writes writes) {
  answered_ += count_in(writes);
  for (const Pipeline::Write& write : writes) {
    for (const Pipeline::Command& command : write.commands) {
      const Place& place = command.place;
      if (place.may_keep_key) note_declined(command, declined_);
      // RENAMENX finds no temporary key if the imported key has expired.
      if (command.error.empty() || (place.may_keep_key && command.error == "ERR no such key"))
        continue;
      std::string text = place.text() + ": " + with_remedy(without_secrets(command.error));
      if (place.is_temporary) {
        ++failed_parts_;
        if (resp::classify_error(command.error).code == resp::ErrorCode::kNoKeyPermission)
          text += ". Allow the user the keys holdfast-import-*, or add --overwrite";
      }
      report_error(text);
    }
  }
}

void Importer::take_declined(std::vector<DeclinedKey>& keys) {
  std::ranges::move(declined_, std::back_inserter(keys));
  declined_.clear();
}

void Importer::report_error(const std::string& text) {
  constexpr std::uint64_t kShownMax = 10;
  if (++errors_ <= kShownMax) environment_.notice(text);
  if (errors_ == kShownMax) environment_.notice("further errors are not shown");
}

}  // namespace holdfast::tools::importing
