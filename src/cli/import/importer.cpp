#include "cli/import/importer.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <iostream>
#include <iterator>
#include <span>
#include <string_view>
#include <thread>
#include <utility>

#include "cli/import/rdb_file.hpp"
#include "kv/core/call.hpp"

namespace holdfast::cli {

namespace {

using Event = resp::RequestParser::Event;

constexpr std::size_t kReadBytes = 256 << 10;
constexpr std::size_t kBatchBytes = 64 << 10;
// Limits of the commands that have no reply yet. A command above the limit is sent alone.
constexpr std::size_t kSentMax = 1000;
constexpr std::size_t kSentBytesMax = 16 << 20;
constexpr std::uint64_t kReportsMax = 10;
constexpr std::size_t kValueBytesMax = 512 << 20;
// Longer than the default --request-timeout of a server.
constexpr auto kReplyTimeout = std::chrono::minutes(2);
constexpr auto kRetryTime = std::chrono::minutes(1);
constexpr auto kRetryPause = std::chrono::milliseconds(200);

resp::RequestLimits limits() {
  resp::RequestLimits limits;
  limits.argument_bytes_max = kValueBytesMax;
  limits.command_bytes_max = 2 * kValueBytesMax;
  return limits;
}

bool same_word(std::string_view word, std::string_view upper) {
  return std::ranges::equal(word, upper, [](char a, char b) {
    return (a >= 'a' && a <= 'z' ? static_cast<char>(a - 'a' + 'A') : a) == b;
  });
}

// CLIENT REPLY suppresses replies, so later ones could not be matched with their commands.
bool silences_replies(std::span<const std::string_view> args) {
  return args.size() > 1 && same_word(args[0], "CLIENT") && same_word(args[1], "REPLY");
}

// Why the input can't be commands, judging by its first bytes.
std::optional<std::string> objection_to(std::string_view bytes) {
  if (is_rdb_file(bytes)) {
    return "a snapshot of Redis (RDB) can't be imported from stdin: give the name of its file; see "
           "docs/backup.md, \"Import from Redis\"";
  }
  if (bytes.starts_with("\x1f\x8b") || bytes.starts_with("\x28\xb5\x2f\xfd") ||
      bytes.starts_with("BZh") ||
      bytes.starts_with("\xfd"
                        "7zXZ")) {
    return "the input is compressed: decompress it first";
  }
  if (bytes.starts_with("HOLDSNAP")) {
    return "the input is a backup, not commands: pipe it through holdfast export";
  }
  return std::nullopt;
}

}  // namespace

Importer::Outcome Importer::run(int input) {
  parser_.set_limits(limits());
  {
    const std::jthread receiver([this] { receive_all(); });
    read_all(input);
    (void)wait_until([this] { return sent_.empty(); });
    const std::lock_guard lock(mutex_);
    is_all_sent_ = true;
    changed_.notify_all();
  }
  report_refused(refused_.take());
  outcome_.unanswered = sent_.size();
  if (outcome_.unanswered > 0) {
    std::cerr << "holdfast: " << sent_.size() << " commands, beginning with command "
              << sent_.front().number << " at offset " << sent_.front().offset
              << ", may or may not have been executed.\nImport them again only if it does no harm "
                 "to execute them twice, as with SET.\n";
  }
  return outcome_;
}

void Importer::read_all(int input) {
  std::string buffer(kReadBytes, '\0');
  while (!is_stopped()) {
    const ssize_t size = ::read(input, buffer.data(), buffer.size());
    if (size < 0 && errno == EINTR) continue;
    if (size < 0) return stop(std::string("can't read the input: ") + std::strerror(errno));
    if (size == 0) return end_of_input();
    std::string_view bytes(buffer.data(), static_cast<std::size_t>(size));
    constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
    if (fed_ == 0 && bytes.starts_with(kByteOrderMark)) bytes.remove_prefix(kByteOrderMark.size());
    if (const auto objection = fed_ == 0 ? objection_to(bytes) : std::nullopt) {
      return stop(*objection);
    }
    if (!feed(bytes) || !send_batch()) return;
  }
}

bool Importer::feed(std::string_view bytes) {
  parser_.feed(bytes);
  fed_ += bytes.size();
  return take_commands();
}

bool Importer::take_commands() {
  for (;;) {
    const Event event = parser_.next();
    const std::uint64_t number = next_number_;
    const std::uint64_t offset = next_offset_;
    if (event == Event::kNeedMore) return true;
    if (event == Event::kError) {
      stop("command " + std::to_string(number) + " at offset " + std::to_string(offset) +
           " is malformed: " + parser_.error());
      return false;
    }
    ++next_number_;
    next_offset_ = fed_ - parser_.unread_bytes();
    if (event == Event::kTooLarge) {
      report(number, offset, "the command is too large");
    } else if (!add_command(number, offset)) {
      return false;
    }
    if (batch_bytes_ >= kBatchBytes && !send_batch()) return false;
  }
}

// Adds the newline that may be missing after the last command.
void Importer::end_of_input() {
  if (parser_.is_within_command() && !feed("\r\n")) return;
  if (send_batch() && parser_.is_within_command()) {
    stop("the input ends within command " + std::to_string(next_number_) +
         ", which begins at offset " + std::to_string(next_offset_));
  }
}

bool Importer::add_command(std::uint64_t number, std::uint64_t offset) {
  const auto args = parser_.args();
  if (silences_replies(args)) {
    report(number, offset, "CLIENT REPLY can't be imported");
    return true;
  }
  bool is_confirmed = true;
  if (args.size() == 2 && same_word(args[0], "SELECT")) {
    const auto database = kv::parse_database(args[1], kv::kDatabasesMax);
    is_confirmed = database && !databases_.insert(*database).second;
    database_ = database.value_or(database_);
  }
  batch_bytes_ += batch_.emplace_back(number, offset, args, database_).request.size();
  return is_confirmed || (send_batch() && wait_until([this] { return sent_.empty(); }));
}

// Sends the batch once the server has answered enough of the earlier commands.
bool Importer::send_batch() {
  if (batch_.empty()) return !is_stopped();
  const bool is_ready = wait_until([this] {
    const bool has_room =
        sent_.size() + batch_.size() <= kSentMax && sent_bytes_ + batch_bytes_ <= kSentBytesMax;
    return has_room || sent_.empty();
  });
  batch_bytes_ = 0;
  return is_ready && send(std::exchange(batch_, {}));
}

// Refused commands are sent again when everything else has been answered, and before any new one,
// so that writes of the same key keep their order.
template <class Condition>
bool Importer::wait_until(Condition is_ready) {
  for (;;) {
    std::deque<StreamCommand> again;
    {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [&] {
        return outcome_.stopped || (refused_.empty() ? is_ready() : sent_.empty());
      });
      if (outcome_.stopped) return false;
      if (refused_.empty()) return true;
      again = take_refused();
    }
    std::this_thread::sleep_for(kRetryPause);
    if (!send(std::move(again))) return false;
  }
}

// Selects for each command the database for which it was meant, and then the present one again.
std::deque<StreamCommand> Importer::take_refused() {
  std::deque<StreamCommand> commands;
  std::uint32_t selected = sent_database_;
  const auto select = [&](std::uint32_t database) {
    if (database != std::exchange(selected, database)) {
      commands.push_back(StreamCommand::select(database));
    }
  };
  for (auto& [command, error] : refused_.take()) {
    select(command.database);
    commands.push_back(std::move(command));
  }
  select(sent_database_);
  return commands;
}

bool Importer::send(std::deque<StreamCommand> commands) {
  sent_database_ = commands.back().database;
  std::string bytes;
  for (const StreamCommand& command : commands) bytes += command.request;
  {
    const std::lock_guard lock(mutex_);
    sent_bytes_ += bytes.size();
    std::ranges::move(commands, std::back_inserter(sent_));
  }
  changed_.notify_all();
  const auto sent = connection_.send_bytes(bytes, client::Clock::now() + kReplyTimeout);
  if (!sent) stop(sent.error());
  return sent.has_value();
}

void Importer::receive_all() {
  while (awaits_reply()) {
    const auto reply = connection_.receive(client::Clock::now() + kReplyTimeout);
    if (!reply) return stop(reply.error());
    check(*reply);
  }
}

// Blocks until a reply is due. Returns false if none will come any more.
bool Importer::awaits_reply() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return !sent_.empty() || is_all_sent_ || outcome_.stopped; });
  return !sent_.empty();
}

void Importer::check(const resp::Value& reply) {
  std::unique_lock lock(mutex_);
  StreamCommand command = std::move(sent_.front());
  sent_.pop_front();
  sent_bytes_ -= command.request.size();
  const auto* error = std::get_if<resp::Value::Error>(&reply.value);
  if (error != nullptr && command.is_select) {
    // The lock stays held: the sender would go on if it saw the empty queue without the stop.
    outcome_.stopped = outcome_.stopped.value_or(
        "command " + std::to_string(command.number) + " at offset " +
        std::to_string(command.offset) + " selects a database that the server does not have: " +
        error->text + ". The commands before it were imported; those after it were not. The " +
        "server's option --databases sets how many there are");
    return changed_.notify_all();
  }
  if (error != nullptr && is_to_be_sent_again(*error)) {
    refused_.add(std::move(command), error->text);
  } else {
    if (command.number != 0) ++outcome_.answered;
    refused_since_.reset();
    const auto overtaken = refused_.overtaken_by(command);
    lock.unlock();
    report_refused(overtaken);
    if (error != nullptr) report(command.number, command.offset, error->text);
  }
  changed_.notify_all();
}

bool Importer::is_to_be_sent_again(const resp::Value::Error& error) {
  if (!RefusedCommands::is_refusal(error.text)) return false;
  const auto now = client::Clock::now();
  if (!refused_since_) {
    refused_since_ = now;
    std::cerr << "holdfast: sending again the commands that the cluster refused: " << error.text
              << std::endl;
  }
  return now - *refused_since_ < kRetryTime;
}

void Importer::report_refused(const std::deque<RefusedCommands::Refused>& refused) {
  for (const auto& [command, error] : refused) {
    {
      const std::lock_guard lock(mutex_);
      ++outcome_.answered;
    }
    report(command.number, command.offset, error);
  }
}

void Importer::report(std::uint64_t number, std::uint64_t offset, const std::string& error) {
  const std::lock_guard lock(mutex_);
  if (++outcome_.errors > kReportsMax) return;
  std::cerr << "holdfast: command " << number << " at offset " << offset << ": " << error << "\n";
  if (outcome_.errors == kReportsMax) std::cerr << "holdfast: further errors are not shown\n";
}

void Importer::stop(const std::string& reason) {
  {
    const std::lock_guard lock(mutex_);
    if (!outcome_.stopped) outcome_.stopped = reason;
  }
  changed_.notify_all();
}

bool Importer::is_stopped() {
  const std::lock_guard lock(mutex_);
  return outcome_.stopped.has_value();
}

}  // namespace holdfast::cli
