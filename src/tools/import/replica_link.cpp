#include "tools/import/replica_link.hpp"

#include <algorithm>

#include "base/integer.hpp"

namespace holdfast::tools::importing {
namespace {

using namespace std::chrono_literals;

// A live server is never silent for this long: it sends a newline every second while it prepares a
// snapshot, and afterwards a PING every ten seconds.
constexpr auto kSilenceMax = 120s;
constexpr auto kPollTime = 100ms;

}  // namespace

ReplicaLink::Answer ReplicaLink::attach(const Position& position) {
  // Errors in this handshake are ignored, because older servers lack some of the options. The
  // version is sent because Valkey 9 otherwise refuses to send a snapshot with hash field expiries.
  link_.call({"CLIENT", "SETNAME", "holdfast-import"});
  link_.call({"REPLCONF", "listening-port", kAnnouncedPort});
  link_.call({"REPLCONF", "capa", "eof", "capa", "psync2"});
  link_.call({"REPLCONF", "version", "9.1.0"});
  link_.send_command(position.id.empty()
                         ? Words{"PSYNC", "?", "-1"}
                         : Words{"PSYNC", position.id, std::to_string(position.offset + 1)});
  const std::string line = receive_line();
  const std::string rest = line.substr(std::min(line.find(' '), line.size() - 1) + 1);
  if (line.starts_with("+CONTINUE") && !position.id.empty()) {
    return {false, {rest.empty() ? position.id : rest, position.offset}};
  }
  const std::size_t blank = rest.find(' ');
  const auto offset = parse_unsigned<std::uint64_t>(rest.substr(blank + 1));
  if (line.starts_with("+FULLRESYNC") && offset) {
    return {true, {rest.substr(0, blank), *offset}};
  }
  if (!line.starts_with('-'))
    throw Failure(link_.name() + " answers PSYNC with " + in_quotes(line));
  const std::string error = line.substr(1);
  if (resp::classify_error(error).is_passing()) throw LinkLost(link_.name() + ": " + error);
  throw NoSnapshot("the source refuses PSYNC (" + error + ")", error);
}

void ReplicaLink::receive_more() {
  const std::string bytes = link_.receive_bytes(kSilenceMax);
  if (bytes.empty()) throw LinkLost(link_.name() + " has been silent for two minutes");
  buffer_ += bytes;
}

// Returns the next non-empty line. The server sends empty ones as a keepalive.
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

// A disk-based snapshot is preceded by its size. A diskless one is preceded by a random marker,
// which is repeated at its end.
File ReplicaLink::receive_snapshot() {
  const std::string line = receive_line();
  const std::string mark = line.starts_with("$EOF:") ? line.substr(5) : "";
  const auto size = parse_unsigned<std::uint64_t>(line.substr(1));
  if (!line.starts_with('$') || (mark.empty() && !size)) {
    throw LinkLost(link_.name() + " has sent no snapshot, but " + in_quotes(line));
  }
  File file = File::temporary(environment_);
  StatusLine progress(environment_);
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
  receiver_ = environment_.spawn([this](Environment& own) { receive_stream(own); });
}

// The background task, which receives the stream and sends REPLCONF ACK. After a diskless snapshot,
// the server starts the stream only when it gets an ACK, and ignores one that comes too early. So
// ACKs are sent frequently until the first bytes arrive.
void ReplicaLink::receive_stream(Environment& own) {
  Duration pause = kPollTime;
  Instant sent_at = own.now() - pause;
  std::uint64_t sent = 0;
  for (Instant heard_at = own.now();; own.stop_if_interrupted()) {
    if (!buffer_.empty()) {
      store(own, buffer_);
      heard_at = own.now();
      pause = 1s;
    }
    if (own.now() - heard_at > kSilenceMax) {
      throw LinkLost(link_.name() + " has been silent for two minutes");
    }
    if (own.now() - sent_at >= pause || sent != acknowledged_) {
      sent = acknowledged_;
      link_.send_command({"REPLCONF", "ACK", std::to_string(sent)});
      sent_at = own.now();
    }
    // Poll faster while received bytes are unacknowledged, so that the ACK goes out promptly. A
    // client of the source may be blocked in WAIT until then.
    buffer_ = link_.receive_bytes(sent < received_ ? 5ms : kPollTime);
  }
}

void ReplicaLink::store(Environment& own, std::string_view bytes) {
  constexpr std::uint64_t kKeptBytesMax = 16 << 20;
  const std::lock_guard lock(mutex_);
  if (taken_ == spool_.size() && taken_ > kKeptBytesMax) {
    spool_ = File::temporary(own);
    taken_ = 0;
  }
  spool_.append(bytes);
  if (arrivals_.empty() || own.now() - arrivals_.back().at > kPollTime) {
    arrivals_.push_back({.at = own.now(), .begin = received_});
  }
  arrivals_.back().end = received_ += bytes.size();
  environment_.wake();
}

std::string ReplicaLink::take(std::chrono::milliseconds time) {
  std::string bytes = peek(0, time);
  const std::lock_guard lock(mutex_);
  taken_ += bytes.size();
  return bytes;
}

std::string ReplicaLink::peek(std::uint64_t skipped, std::chrono::milliseconds time) {
  constexpr std::uint64_t kBytesMax = 256 << 10;
  for (const Instant end = environment_.now() + time;;
       environment_.sleep(end - environment_.now())) {
    const bool has_ended = receiver_->is_done();
    if (const std::lock_guard lock(mutex_); taken_ + skipped < spool_.size()) {
      std::string bytes(std::min(spool_.size() - taken_ - skipped, kBytesMax), '\0');
      bytes.resize(spool_.read(taken_ + skipped, bytes));
      return bytes;
    }
    if (has_ended) receiver_->join();
    if (environment_.now() >= end) return {};
  }
}

void ReplicaLink::acknowledge(std::uint64_t offset) {
  acknowledged_ = offset;
  const std::lock_guard lock(mutex_);
  while (!arrivals_.empty() && arrivals_.front().end <= offset) arrivals_.pop_front();
}

ReplicaLink::Lag ReplicaLink::lag() {
  const std::lock_guard lock(mutex_);
  if (arrivals_.empty()) return {};
  const Arrival& oldest = arrivals_.front();
  return {received_ - std::max(oldest.begin, acknowledged_.load()), environment_.now() - oldest.at};
}

}  // namespace holdfast::tools::importing
