#include "frontend/requests/reporting.hpp"

#include <algorithm>

#include "frontend/core/text.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::frontend {
namespace {

constexpr std::uint64_t kMicros = 1'000'000;

// Divides the time since the request into its phases. A phase whose end was not recorded takes no
// time.
TimeSpent spent_on(const replica::Timings& timings, Instant now) {
  TimeSpent spent;
  Instant at = timings.asked;
  const auto until = [&at](Instant next) {
    const Duration time = next > at ? next - at : Duration();
    at = std::max(at, next);
    return time;
  };
  spent.waiting = until(timings.sent);
  spent.disk = until(timings.durable);
  spent.quorum = until(timings.committed);
  spent.applying = until(now);
  spent.total = now - timings.asked;
  spent.execution = timings.execution;
  return spent;
}

bool is_slow(const Settings& bounds, Duration took) {
  return bounds.slower_than_us >= 0 && took.count() >= bounds.slower_than_us;
}

// Whether the slow log or LATENCY may show a request that took this long in all.
bool is_notable(const Settings& bounds, Duration took) {
  const auto ms = static_cast<std::uint64_t>(took.count()) / 1000;
  return is_slow(bounds, took) ||
         (bounds.latency_threshold_ms != 0 && ms >= bounds.latency_threshold_ms);
}

// Counts the commands inside a transaction. Each of them was answered together with the whole. The
// commands that this node has answered by itself were counted when they ran.
void count_transaction(ConnectionContext& c, const kv::Call& call, const kv::Reply& reply,
                       Duration took) {
  const auto transaction = kv::parse_transaction(call.args);
  const auto* replies = std::get_if<kv::Reply::Array>(&reply.value);
  if (!transaction || replies == nullptr) return;
  for (std::size_t i = 0; i < std::min(replies->size(), transaction->commands.size()); ++i) {
    const kv::Command* row = kv::parse_logged_call(transaction->commands[i]).row;
    if (row == nullptr || row->is_internal()) continue;
    c.count_executed(*row, took, (*replies)[i]);
  }
}

void note_commit(RequestTimes& times, const kv::Command& row, const replica::Timings& timings,
                 const TimeSpent& spent) {
  if (!row.is_write() || timings.committed == Instant()) return;
  const Duration commit = spent.disk + spent.quorum;
  times.commits.add(commit);
  times.commits_us += static_cast<std::uint64_t>(commit.count());
}

}  // namespace

void count_request(ConnectionContext& c, const kv::Command& row, const kv::Reply& reply,
                   const replica::Timings& timings, const kv::Call* sent) {
  Statistics& statistics = c.services.shared.statistics;
  const bool is_measured = timings.asked > Instant();
  const TimeSpent spent = is_measured ? spent_on(timings, c.now) : TimeSpent();
  c.count_executed(row, spent.total, reply);
  if (!is_measured) return;
  statistics.counts.execution_sum += spent.execution;
  note_commit(statistics.times, row, timings, spent);
  const bool is_exec = row.has(kv::flag::kTransaction);
  if (!is_exec && !is_notable(c.settings, spent.total)) return;
  if (sent != nullptr) return note_time(c, *sent, spent);
  const auto args = kv::decoded_command(timings.command.view());
  if (args.empty()) return;
  const kv::Call call = kv::parse_logged_call(args);
  if (is_exec) count_transaction(c, call, reply, spent.total);
  note_time(c, call, spent);
}

void note_hosted_request(ConnectionContext& c, const kv::Call& call,
                         const replica::Timings& timings) {
  Statistics& statistics = c.services.shared.statistics;
  ++statistics.counts.hosted_requests;
  if (timings.asked == Instant()) return;
  const TimeSpent spent = spent_on(timings, c.now);
  note_commit(statistics.times, *call.outer(), timings, spent);
  note_time(c, call, spent);
}

void note_time(const ConnectionContext& c, const kv::Call& call, const TimeSpent& spent) {
  Statistics& statistics = c.services.shared.statistics;
  const Settings& bounds = c.settings;
  if (!is_notable(bounds, spent.total) || !SlowWords::is_of_client(call)) return;
  if (call.row != nullptr && call.row->has(kv::flag::kHasPassword)) return;
  const std::uint64_t unix_seconds = c.services.process.unix_time_us() / kMicros;
  statistics.record_latency(unix_seconds, spent, bounds.latency_threshold_ms);
  const auto add_to = [&](SlowLog& log) {
    log.add({.unix_seconds = unix_seconds,
             .spent = spent,
             .words = SlowWords(call),
             .address = c.client.address,
             .client_name = c.client.name},
            bounds.slowlog_length_max);
  };
  const Duration waited = spent.total - spent.execution;
  if (waited > Duration() && is_slow(bounds, waited)) add_to(statistics.long_waits);
  if (!is_slow(bounds, spent.execution)) return;
  add_to(statistics.slowlog);
  ++statistics.counts.slow_commands;
  statistics.counts.slow_max = std::max(statistics.counts.slow_max, spent.execution);
  statistics.counts.slow_sum += spent.execution;
}

// As in Redis, commands that are refused are not shown.
void tell_monitors(const ConnectionContext& c, const ClientCall& call) {
  const kv::Command* spec = call.spec();
  const bool is_refused = spec == nullptr || !spec->accepts(call.words.size());
  if (is_refused || spec->has(kv::flag::kHasPassword)) return;
  c.services.clients.notify_monitors(monitor_line(c.services.process.unix_time_us(),
                                                  c.client.database, c.client.address,
                                                  kv::without_passwords(spec, call.words)));
}

bool report_if_slow_reader(ConnectionContext& c) {
  if (c.out.overflowed) return false;
  const bool subscribes = c.services.shared.subscriptions.has_client(c.client.id);
  const bool monitor_lags = c.client.is_monitor && c.out.left_over > c.settings.monitor_bytes_max;
  if (!monitor_lags && !c.out.exceeds(c.now, c.settings.output_limits, subscribes)) return false;
  c.services.audit.report_closed_client(
      c.client.address,
      "it did not read " + std::to_string(c.out.unread()) + " bytes that were sent to it");
  ++c.services.shared.statistics.counts.slow_readers;
  return true;
}

}  // namespace holdfast::frontend
