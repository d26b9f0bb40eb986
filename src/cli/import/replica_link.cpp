#include "cli/import/replica_link.hpp"

#include <algorithm>
#include <utility>

#include "base/integer.hpp"

namespace holdfast::cli::importing {
namespace {

using namespace std::chrono_literals;

// A server sends a line break every second while it prepares a snapshot, and later PING every ten.
constexpr auto kSilenceMax = 120s;
constexpr auto kPollTime = 100ms;

}  // namespace

ReplicaLink::Answer ReplicaLink::attach(const Position& position) {
  // Older servers refuse some of these, which does no harm. Valkey 9 sends a snapshot with the
  // expiries of fields only to a replica that names its version.
  link_.call({"CLIENT", "SETNAME", "holdfast-import"});
  link_.call({"REPLCONF", "capa", "eof", "capa", "psync2"});
  link_.call({"REPLCONF", "version", "9.1.0"});
  link_.send_command(position.id.empty()
                         ? Link::Words{"PSYNC", "?", "-1"}
                         : Link::Words{"PSYNC", position.id, std::to_string(position.offset + 1)});
  const std::string line = receive_line();
  const std::string rest = line.substr(std::min(line.find(' '), line.size() - 1) + 1);
  if (line.starts_with("+CONTINUE")) {
    return {Answer::Kind::kContinues, {rest.empty() ? position.id : rest, position.offset}};
  }
  const std::size_t blank = rest.find(' ');
  const auto offset = parse_unsigned<std::uint64_t>(rest.substr(blank + 1));
  if (line.starts_with("+FULLRESYNC") && offset) {
    return {Answer::Kind::kSendsSnapshot, {rest.substr(0, blank), *offset}};
  }
  const std::string error = line.substr(1);
  if (is_passing(error) || error.contains("BGSAVE failed"))
    throw LinkLost(link_.name() + ": " + error);
  return {.kind = Answer::Kind::kForbids, .error = error};
}

void ReplicaLink::receive_more() {
  const auto end = Clock::now() + kSilenceMax;
  do {
    stop_if_interrupted();
    if (Clock::now() > end) throw LinkLost(link_.name() + " has been silent for two minutes");
  } while (!link_.wait_for_bytes(kPollTime));
  link_.receive_bytes(buffer_);
}

// Skips empty lines.
std::string ReplicaLink::receive_line() {
  for (;; receive_more()) {
    buffer_.erase(0, buffer_.find_first_not_of("\r\n"));
    const std::size_t end = buffer_.find("\r\n");
    if (end == std::string::npos) continue;
    std::string line = buffer_.substr(0, end);
    buffer_.erase(0, end + 2);
    return line;
  }
}

// A snapshot from a file has its size before it. One that is made on the way is announced with a
// random mark, which also ends it.
File ReplicaLink::receive_snapshot() {
  const std::string line = receive_line();
  const std::string mark = line.starts_with("$EOF:") ? line.substr(5) : "";
  const auto size = parse_unsigned<std::uint64_t>(line.substr(1));
  if (!line.starts_with('$') || (mark.empty() && !size)) {
    throw LinkLost(link_.name() + " has sent no snapshot, but " + in_quotes(line));
  }
  File file = File::temporary();
  StatusLine progress;
  for (std::uint64_t done = 0;; receive_more()) {
    const std::size_t end = size ? *size - done : buffer_.find(mark);
    if (end <= buffer_.size()) {
      file.append(std::string_view(buffer_).substr(0, end));
      buffer_.erase(0, end + mark.size());
      return file;
    }
    const std::size_t certain = buffer_.size() - std::min(buffer_.size(), mark.size());
    file.append(std::string_view(buffer_).substr(0, certain));
    buffer_.erase(0, certain);
    done += certain;
    progress.show_progress("receiving", done, size.value_or(0));
  }
}

void ReplicaLink::start(std::uint64_t offset) {
  received_ = offset;
  receiver_ = std::jthread([this](const std::stop_token& stop) {
    try {
      receive_stream(stop);
    } catch (const std::exception&) {
      const std::lock_guard lock(mutex_);
      end_ = std::current_exception();
      changed_.notify_all();
    }
  });
}

// After a snapshot with a mark, the server begins the stream only when it gets an acknowledgement,
// and it ignores one that comes too early. So they are frequent until the first bytes arrive.
void ReplicaLink::receive_stream(const std::stop_token& stop) {
  Clock::duration pause = kPollTime;
  Clock::time_point sent_at;
  for (auto heard_at = Clock::now(); !stop.stop_requested();) {
    if (!buffer_.empty()) {
      store(buffer_);
      buffer_.clear();
      heard_at = Clock::now();
      pause = 1s;
    }
    if (Clock::now() - heard_at > kSilenceMax) {
      throw LinkLost(link_.name() + " has been silent for two minutes");
    }
    if (Clock::now() - sent_at >= pause) {
      send_acknowledgement();
      sent_at = Clock::now();
    }
    if (link_.wait_for_bytes(kPollTime)) link_.receive_bytes(buffer_);
  }
}

void ReplicaLink::store(std::string_view bytes) {
  constexpr std::uint64_t kKeptBytesMax = 16 << 20;
  const std::lock_guard lock(mutex_);
  if (spool_.taken == spool_.size && spool_.size > kKeptBytesMax) {
    spool_.file.clear();
    spool_.taken = spool_.size = 0;
  }
  spool_.file.append(bytes);
  spool_.size += bytes.size();
  if (arrivals_.empty() || Clock::now() - arrivals_.back().at > kPollTime) {
    arrivals_.push_back({.at = Clock::now(), .begin = received_});
  }
  arrivals_.back().end = received_ += bytes.size();
  changed_.notify_all();
}

std::string ReplicaLink::take(std::chrono::milliseconds time) {
  constexpr std::uint64_t kBytesMax = 256 << 10;
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, time, [this] { return spool_.taken < spool_.size || end_; });
  if (spool_.taken == spool_.size && end_) std::rethrow_exception(end_);
  std::string bytes(std::min(spool_.size - spool_.taken, kBytesMax), '\0');
  bytes.resize(spool_.file.read(spool_.taken, bytes));
  spool_.taken += bytes.size();
  return bytes;
}

void ReplicaLink::acknowledge(std::uint64_t offset) {
  if (acknowledged_.exchange(offset) == offset) return;
  {
    const std::lock_guard lock(mutex_);
    while (!arrivals_.empty() && arrivals_.front().end <= offset) arrivals_.pop_front();
  }
  try {
    send_acknowledgement();
  } catch (const LinkLost&) {  // NOLINT(bugprone-empty-catch): take() will report it
  }
}

void ReplicaLink::send_acknowledgement() {
  const std::lock_guard lock(send_mutex_);
  link_.send_command({"REPLCONF", "ACK", std::to_string(acknowledged_)});
}

ReplicaLink::Lag ReplicaLink::lag() {
  const std::lock_guard lock(mutex_);
  if (arrivals_.empty()) return {};
  const Arrival& oldest = arrivals_.front();
  return {received_ - std::max(oldest.begin, acknowledged_.load()), Clock::now() - oldest.at};
}

}  // namespace holdfast::cli::importing
