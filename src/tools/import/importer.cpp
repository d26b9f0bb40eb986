#include "tools/import/importer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "kv/machine/command_table.hpp"
#include "tools/import/servers.hpp"

namespace holdfast::tools::importing {

namespace {

using kv::same_word;

constexpr int kUnknown = 4;
constexpr std::size_t kBatchBytes = 64 << 10;
// Limits of the commands that have no reply yet. A command above the limit is sent alone.
constexpr std::size_t kSentMax = 1000;
constexpr std::size_t kSentBytesMax = 16 << 20;
constexpr std::uint64_t kReportsMax = 10;
constexpr auto kRetryTime = std::chrono::minutes(1);
constexpr auto kRetryPause = std::chrono::milliseconds(200);

// CLIENT REPLY suppresses replies, so later ones could not be matched with their commands.
bool silences_replies(Args args) {
  return args.size() > 1 && same_word(args[0], "client") && same_word(args[1], "reply");
}

std::uint64_t count_of(const StreamCommand& command) {
  std::uint64_t count = command.place.count;
  for (const Place& place : command.later) count += place.count;
  return count;
}

}  // namespace

Importer::Outcome Importer::run(const std::function<void()>& produce) {
  std::optional<std::string> failure;
  const auto attempt = [&](const std::function<void()>& work) {
    try {
      work();
    } catch (const std::exception& error) {
      if (!failure) failure = error.what();
    }
  };
  attempt(produce);
  environment_.forget_interruption();
  attempt([this] { wait_for_all(); });
  if (failure) outcome_.stopped = failure;
  report_refused(refused_.take());
  for (const StreamCommand& command : sent_) outcome_.unanswered += count_of(command);
  if (outcome_.unanswered > 0) {
    environment_.notice(fmt::format(
        "{} commands, beginning with {}, may or may not have been executed.\nImport them again "
        "only if it does no harm to execute them twice, as with SET.",
        outcome_.unanswered, sent_.front().place.text()));
  }
  return outcome_;
}

void Importer::add(const Place& place, Args args) {
  if (silences_replies(args)) {
    report(place, "CLIENT REPLY can't be imported");
  } else if (args.size() == 2 && same_word(args[0], "select")) {
    select(place, args);
  } else if (transaction_) {
    add_to_transaction(place, args);
  } else if (args.size() == 1 && same_word(args[0], "multi")) {
    transaction_.emplace(place, args, database_.added);
  } else {
    add_to_batch({place, args, database_.added});
  }
}

// The first SELECT of each database must be answered before anything else is sent.
void Importer::select(const Place& place, Args args) {
  const auto database = kv::parse_database(args[1], kv::kDatabasesMax);
  if (!database || !database_.known.contains(*database)) {
    const std::uint32_t before = transaction_ ? transaction_->database : database_.added;
    wait_for_all();
    add_to_batch({place.uncounted(), args, before});
    add_to_batch(StreamCommand::select(before));
    wait_for_all();
    if (const auto error = std::exchange(select_error_, std::nullopt); error || !database) {
      throw Failure(place.text() + " selects a database that the server does not have: " +
                    error.value_or("") + ". The commands before it were imported; those after it " +
                    "were not. The server's option --databases sets how many there are");
    }
    database_.known.insert(*database);
  }
  database_.added = *database;
  const StreamCommand command(place, args, *database);
  transaction_ ? transaction_->append(command) : add_to_batch(command);
}

// A transaction ends in the database in which it began. So the commands after it get the right one,
// whether it is executed or not.
void Importer::add_to_transaction(const Place& place, Args args) {
  const Args inner = kv::parse_call(args).args;
  const bool is_last = inner.size() == 1 && same_word(inner[0], "exec");
  const bool changes_database = is_last && database_.added != transaction_->database;
  if (changes_database) transaction_->append(StreamCommand::select(transaction_->database));
  transaction_->append({place, args});
  if (is_last) add_to_batch(*std::exchange(transaction_, std::nullopt));
  if (changes_database) add_to_batch(StreamCommand::select(database_.added));
}

void Importer::discard_transaction() {
  if (transaction_) database_.added = std::exchange(transaction_, std::nullopt)->database;
}

void Importer::add_to_batch(StreamCommand command) {
  if (command.request.size() >= kBatchBytes) send_batch();
  batch_bytes_ += batch_.emplace_back(std::move(command)).request.size();
  if (batch_bytes_ >= kBatchBytes || batch_.size() >= kSentMax / 4) send_batch();
}

// Sends the batch once the server has answered enough of the earlier commands.
void Importer::send_batch() {
  if (batch_.empty()) return;
  wait_until([this] {
    const bool has_room =
        sent_.size() + batch_.size() <= kSentMax && sent_bytes_ + batch_bytes_ <= kSentBytesMax;
    return has_room || sent_.empty();
  });
  batch_bytes_ = 0;
  send(std::exchange(batch_, {}));
}

void Importer::wait_for_all() {
  send_batch();
  wait_until([this] { return sent_.empty(); });
}

// Refused commands are sent again when everything else has been answered, and before any new one,
// so that writes of the same key keep their order.
template <class Condition>
void Importer::wait_until(Condition is_ready) {
  if (outcome_.stopped) throw Failure(*outcome_.stopped);
  try {
    while (!refused_.empty() || !is_ready()) {
      if (sent_.empty()) {
        environment_.pause(kRetryPause);
        send(take_refused());
      }
      receive_one();
    }
  } catch (const LinkLost& lost) {
    outcome_.stopped = lost.what();
    throw;
  }
}

// Selects for each command the database for which it was meant, and then the present one again.
std::deque<StreamCommand> Importer::take_refused() {
  std::deque<StreamCommand> commands;
  std::uint32_t selected = database_.sent;
  const auto select = [&](std::uint32_t database) {
    if (database != std::exchange(selected, database)) {
      commands.push_back(StreamCommand::select(database));
    }
  };
  for (auto& [command, error] : refused_.take()) {
    select(command.database);
    commands.push_back(std::move(command));
  }
  select(database_.sent);
  return commands;
}

void Importer::send(std::deque<StreamCommand> commands) {
  database_.sent = commands.back().database;
  std::string bytes;
  for (const StreamCommand& command : commands) bytes += command.request;
  sent_bytes_ += bytes.size();
  std::ranges::move(commands, std::back_inserter(sent_));
  link_.send(bytes);
}

void Importer::receive_one() {
  while (replies_.size() <= sent_.front().later.size()) replies_.push_back(link_.receive());
  check(std::exchange(replies_, {}));
}

void Importer::check(const std::vector<resp::Value>& replies) {
  StreamCommand command = std::move(sent_.front());
  sent_.pop_front();
  const std::size_t bytes = command.request.size();
  sent_bytes_ -= bytes;
  const std::string* error = error_in(replies.back());
  if (error != nullptr && command.is_select) {
    select_error_ = *error;
  } else if (error != nullptr && is_to_be_sent_again(*error)) {
    refused_.add(std::move(command), *error);
  } else {
    outcome_.answered += count_of(command);
    if (!command.is_select) refused_since_.reset();
    if (!refused_.empty()) report_refused(refused_.overtaken_by(command));
    report_errors(command, replies);
  }
}

void Importer::report_errors(const StreamCommand& command,
                             const std::vector<resp::Value>& replies) {
  for (std::size_t i = 0; i < replies.size(); ++i) {
    const std::string* error = error_in(replies[i]);
    if (error != nullptr) report(i == 0 ? command.place : command.later[i - 1], *error);
  }
  if (command.later.empty()) return;
  if (std::holds_alternative<resp::Value::Null>(replies.back().value)) {
    report(command.later.back(), "the transaction was not executed, because a watched key changed");
  }
  const auto& results = items_in(replies.back());
  for (std::size_t i = 0; i < std::min(results.size(), command.later.size()); ++i) {
    if (const std::string* error = error_in(results[i])) report(command.later[i], *error);
  }
}

bool Importer::is_to_be_sent_again(const std::string& error) {
  if (!RefusedCommands::is_refusal(error)) return false;
  const auto now = environment_.now();
  if (!refused_since_) {
    refused_since_ = now;
    environment_.notice("sending again the commands that the cluster refused: " + error);
  }
  return now - *refused_since_ < kRetryTime;
}

void Importer::report_refused(const std::deque<RefusedCommands::Refused>& refused) {
  for (const auto& [command, error] : refused) {
    outcome_.answered += count_of(command);
    report(command.place, error);
  }
}

void Importer::report(const Place& place, const std::string& error) {
  if (++outcome_.errors > kReportsMax) return;
  environment_.notice(place.text() + ": " + with_remedy(error));
  if (outcome_.errors == kReportsMax) environment_.notice("further errors are not shown");
}

int report_outcome(Environment& environment, const Importer::Outcome& outcome, Instant begin) {
  const std::chrono::duration<double> taken = environment.now() - begin;
  environment.print(fmt::format("{} commands answered in {:.1f} s, {} errors\n", outcome.answered,
                                taken.count(), outcome.errors));
  if (outcome.stopped) environment.notice("import stopped: " + *outcome.stopped);
  if (outcome.unanswered > 0) return kUnknown;
  return outcome.stopped || outcome.errors > 0 ? 1 : 0;
}

}  // namespace holdfast::tools::importing
