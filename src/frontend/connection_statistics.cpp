// How a connection reports its commands to the statistics, the slow log and MONITOR.

#include <algorithm>

#include "frontend/connection.hpp"
#include "frontend/text.hpp"
#include "kv/core/text.hpp"
#include "kv/machine/transaction.hpp"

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
  return spent;
}

bool is_slow(const Tunables& bounds, Duration took) {
  return bounds.slower_than_us >= 0 && took.count() >= bounds.slower_than_us;
}

// Whether the slow log or LATENCY shows a request that took this long.
bool is_notable(const Tunables& bounds, Duration took) {
  const auto ms = static_cast<std::uint64_t>(took.count()) / 1000;
  return is_slow(bounds, took) ||
         (bounds.latency_threshold_ms != 0 && ms >= bounds.latency_threshold_ms);
}

bool may_have_password(kv::Args args) {
  return same_word(args[0], "auth") || same_word(args[0], "hello");
}

}  // namespace

void Connection::count(std::string_view name, const kv::Reply& reply,
                       const replica::Timings& timings) {
  Statistics& statistics = services_.shared.statistics;
  const bool is_measured = timings.asked > Instant();
  const TimeSpent spent = is_measured ? spent_on(timings, now_) : TimeSpent();
  statistics.answered(now_, name, spent.total, reply);
  const bool is_exec = kv::same_word(name, "exec");
  if (!is_measured || !(is_exec || is_notable(statistics.tunables, spent.total))) return;
  Reader in(timings.command);
  std::vector<std::string_view> args;
  kv::get_command(in, args);
  const kv::Args words = kv::PlacedCommand(args).words;
  if (is_exec) count_transaction(words, reply, spent.total);
  note_time(words, spent);
}

// Counts the commands inside a transaction. Each of them was answered together with the whole. The
// commands that this node has answered by itself were counted when they ran.
void Connection::count_transaction(kv::Args words, const kv::Reply& reply, Duration took) {
  const kv::Args inside = kv::command_in_once(words);
  const auto transaction = kv::parse_transaction(inside.empty() ? words : inside);
  const auto* replies = std::get_if<kv::Reply::Array>(&reply.value);
  if (!transaction || replies == nullptr) return;
  for (std::size_t i = 0; i < std::min(replies->size(), transaction->commands.size()); ++i) {
    const kv::Args command = kv::PlacedCommand(transaction->commands[i]).words;
    const kv::CommandSpec* spec = kv::find_command(command);
    if (spec != nullptr)
      services_.shared.statistics.answered(now_, spec->name, took, (*replies)[i]);
  }
}

void Connection::note_time(kv::Args args, const TimeSpent& spent) {
  Statistics& statistics = services_.shared.statistics;
  const Tunables& bounds = statistics.tunables;
  if (!is_notable(bounds, spent.total) || may_have_password(args)) return;
  const std::uint64_t unix_seconds = services_.process.unix_time_us() / kMicros;
  statistics.record_latency(unix_seconds, spent);
  if (!is_slow(bounds, spent.total)) return;
  statistics.slowlog.add({.unix_seconds = unix_seconds,
                          .spent = spent,
                          .args = SlowLog::shorten(kv::without_passwords(args)),
                          .address = client_.address,
                          .client_name = client_.name},
                         bounds.slowlog_length_max);
}

// As in Redis, commands that are refused are not shown.
void Connection::tell_monitors(kv::Args args) {
  const kv::CommandSpec* spec = find_spec(args);
  const bool is_refused = spec == nullptr || !kv::arity_matches(*spec, args.size());
  if (is_refused || may_have_password(args)) return;
  services_.clients.notify_monitors(monitor_line(services_.process.unix_time_us(), client_.database,
                                                 client_.address, kv::without_passwords(args)));
}

}  // namespace holdfast::frontend
