#include "frontend/shared/statistics.hpp"

#include <algorithm>
#include <utility>

#include "resp/errors.hpp"

namespace holdfast::frontend {

namespace {

constexpr Duration kSecond = std::chrono::seconds(1);
constexpr std::size_t kSpikesMax = 160;  // as in Redis
// Redis counts at most 128 codes. The remaining ones are kept for those of resp::error_rows(), so
// that scripts can't crowd out the errors which the metrics report.
constexpr std::size_t kFreeErrorCodesMax = 96;
constexpr std::string_view kGeneralErrorCode = "ERR";

// Returns the first word of an error if that looks like a code. Any other word may be a client's
// data. As in Redis, a code is followed by a space, and has at most 30 bytes.
std::string_view error_code_in(std::string_view text) {
  const std::size_t end =
      text.substr(0, 31).find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-");
  const bool is_code =
      end != std::string_view::npos && text[end] == ' ' && text[0] >= 'A' && text[0] <= 'Z';
  return is_code ? text.substr(0, end) : kGeneralErrorCode;
}

}  // namespace

void PerSecond::add(Instant now, std::uint64_t count) {
  if (now - second_start_ >= kSecond) {
    previous_count_ = now - second_start_ < 2 * kSecond ? current_count_ : 0;
    current_count_ = 0;
    second_start_ = now;
  }
  current_count_ += count;
}

std::uint64_t PerSecond::at(Instant now) const {
  if (now - second_start_ >= 2 * kSecond) return 0;
  return now - second_start_ >= kSecond ? current_count_ : previous_count_;
}

void Statistics::answered(Instant now, const kv::Command& row, Duration took,
                          const kv::Reply& reply) {
  CommandCounters*& known = by_address_[row.name.data()];
  if (known == nullptr) known = &commands_[row.name];
  CommandCounters& command = *known;
  const auto us = static_cast<std::uint64_t>(std::max<Duration::rep>(took.count(), 0));
  ++command.calls;
  command.microseconds += us;
  command.times.add(took);
  (row.is_write() ? times.recent_writes : times.recent_reads).add(took);
  if (reply.is_error()) {
    ++command.failed;
    // The error for a missing index begins with the index's name.
    if (kv::is_of_indexes(row) && reply.is_error(resp::ErrorCode::kOther)) {
      ++errors_[std::string(kGeneralErrorCode)];
    } else {
      count_error(reply);
    }
  }
  if (row.has(kv::flag::kCountsHits)) count_keys(reply);
  ++counts.commands;
  commands_rate_.add(now, 1);
}

void Statistics::received(Instant now, std::size_t bytes) {
  ++counts.reads;
  counts.bytes_in += bytes;
  bytes_in_rate_.add(now, bytes);
}

void Statistics::sent(Instant now, std::size_t bytes) {
  if (bytes > 0) ++counts.writes;
  counts.bytes_out += bytes;
  bytes_out_rate_.add(now, bytes);
}

void Statistics::rejected(std::string_view name, const kv::Reply& reply) {
  if (!name.empty()) ++commands_[name].rejected;
  count_error(reply);
}

void Statistics::count_keys(const kv::Reply& reply) {
  if (const auto* all = std::get_if<kv::Reply::Array>(&reply.value)) {
    for (const kv::Reply& one : *all) count_keys(one);
  } else if (!reply.is_error()) {
    ++(std::holds_alternative<kv::Reply::Null>(reply.value) ? counts.misses : counts.hits);
  }
}

void Statistics::count_error(const kv::Reply& reply) {
  const auto* error = std::get_if<kv::Reply::Error>(&reply.value);
  if (error == nullptr) return;
  std::string code(error_code_in(error->text));
  const bool has_room = errors_.size() < kFreeErrorCodesMax || errors_.contains(code) ||
                        resp::classify_error(error->text).code != resp::ErrorCode::kOther;
  ++errors_[has_room ? std::move(code) : std::string(kGeneralErrorCode)];
}

std::uint64_t Statistics::errors_total() const {
  std::uint64_t total = 0;
  for (const auto& [prefix, count] : errors_) total += count;
  return total;
}

void Statistics::record_latency(std::uint64_t unix_seconds, const TimeSpent& spent,
                                std::uint64_t threshold_ms) {
  for (const auto& [name, time] : {std::pair{"command", spent.execution},
                                   {"request", spent.total},
                                   {"waiting", spent.waiting},
                                   {"disk", spent.disk},
                                   {"quorum", spent.quorum},
                                   {"apply", spent.applying}}) {
    const auto ms = static_cast<std::uint64_t>(std::max<Duration::rep>(time.count(), 0)) / 1000;
    if (threshold_ms != 0 && ms >= threshold_ms) record_spike(name, unix_seconds, ms);
  }
}

void Statistics::record_spike(const char* name, std::uint64_t unix_seconds, std::uint64_t ms) {
  Event& event = latency_[name];
  event.milliseconds_max = std::max(event.milliseconds_max, ms);
  if (!event.history.empty() && event.history.back().unix_seconds == unix_seconds) {
    auto& last = event.history.back().milliseconds;
    last = std::max(last, ms);
    return;
  }
  event.history.push_back({unix_seconds, ms});
  if (event.history.size() > kSpikesMax) event.history.pop_front();
}

void Statistics::reset(const kv::Removals& removals) {
  removals_at_reset_ = removals;
  commands_.clear();
  by_address_.clear();
  errors_.clear();
  counts = {};
  acl_log.reset_counts();
}

}  // namespace holdfast::frontend
