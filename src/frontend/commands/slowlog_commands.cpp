// SLOWLOG and LATENCY: which requests were slow, and in which phase.

#include <algorithm>
#include <utility>

#include "base/integer.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/core/text.hpp"

namespace holdfast::frontend {
namespace {

// Clients expect exactly the six fields that Redis sends. If the times of the phases are wanted,
// they are therefore an additional last argument, where Redis puts remarks such as "... (10 more
// arguments)".
Reply describe(const SlowLog::Entry& entry, const ReadableKeys& readable, Duration time,
               bool with_phases) {
  Reply::Array args = bulk_replies(entry.words.shown_to(readable));
  if (with_phases) args.push_back(Reply::bulk("(" + to_string(entry.spent) + ")"));
  return Reply::array({number_reply(entry.id), number_reply(entry.unix_seconds),
                       Reply::integer(time.count()), Reply::array(std::move(args)),
                       Reply::bulk(entry.address), Reply::bulk(entry.client_name)});
}

Reply histogram_of(const Statistics::CommandCounters& command) {
  std::vector<Reply> buckets;
  constexpr Duration kLast(std::int64_t{1} << 31);  // this bucket also has all longer times
  std::uint64_t so_far = 0;
  for (Duration end(1); so_far < command.calls; end *= 2) {
    const std::uint64_t below = end < kLast ? command.times.count_below(end) : command.calls;
    if (std::exchange(so_far, below) == below) continue;
    buckets.push_back(Reply::integer(end.count()));
    buckets.push_back(number_reply(so_far));
  }
  return Reply::map({Reply::bulk("calls"), number_reply(command.calls),
                     Reply::bulk("histogram_usec"), Reply::map(std::move(buckets))});
}

// SLOWLOG GET [count [PHASES | WAITING]]: returns 10 entries by default, and all entries if `count`
// is -1. With WAITING, it shows the requests that have waited long, and their whole times.
Reply do_slowlog_get(LocalCall& call) {
  const bool of_waits = call.args.size() == 4 && same_word(call.args[3], "waiting");
  const bool with_phases = of_waits || (call.args.size() == 4 && same_word(call.args[3], "phases"));
  if (call.args.size() > 3 && !with_phases) {
    return Reply::error(
        "ERR unknown subcommand or wrong number of arguments for 'GET'. Try SLOWLOG HELP.");
  }
  std::int64_t count = 10;
  if (call.args.size() > 2) {
    const auto asked = parse_integer(call.args[2]);
    if (!asked || *asked < -1) {
      return Reply::error("ERR count should be greater than or equal to -1");
    }
    count = *asked;
  }
  const Statistics& statistics = call.services.shared.statistics;
  const auto& entries = (of_waits ? statistics.long_waits : statistics.slowlog).entries();
  const ReadableKeys readable(call.services.machine.users(), call.client.user);
  Reply::Array shown;
  for (const SlowLog::Entry& entry : entries) {
    if (std::cmp_equal(shown.size(), count)) break;
    const Duration time = of_waits ? entry.spent.total : entry.spent.execution;
    shown.push_back(describe(entry, readable, time, with_phases));
  }
  return Reply::array(std::move(shown));
}

Reply do_slowlog_len(LocalCall& call) {
  return number_reply(call.services.shared.statistics.slowlog.entries().size());
}

Reply do_slowlog_reset(LocalCall& call) {
  call.services.shared.statistics.slowlog.clear();
  call.services.shared.statistics.long_waits.clear();
  return Reply::ok();
}

Reply do_latency_latest(LocalCall& call) {
  Reply::Array events;
  for (const auto& [name, event] : call.services.shared.statistics.latency()) {
    const Statistics::Spike& last = event.history.back();
    events.push_back(
        Reply::array({Reply::bulk(name), number_reply(last.unix_seconds),
                      number_reply(last.milliseconds), number_reply(event.milliseconds_max)}));
  }
  return Reply::array(std::move(events));
}

Reply do_latency_history(LocalCall& call) {
  const auto& events = call.services.shared.statistics.latency();
  const auto event = events.find(call.args[2]);
  Reply::Array spikes;
  if (event == events.end()) return Reply::array({});
  for (const Statistics::Spike& spike : event->second.history) {
    spikes.push_back(
        Reply::array({number_reply(spike.unix_seconds), number_reply(spike.milliseconds)}));
  }
  return Reply::array(std::move(spikes));
}

// LATENCY RESET [event …]
Reply do_latency_reset(LocalCall& call) {
  auto& events = call.services.shared.statistics.latency();
  const std::size_t before = events.size();
  if (call.args.size() == 2) events.clear();
  for (const std::string_view name : call.args.subspan(2)) events.erase(std::string(name));
  return number_reply(before - events.size());
}

// LATENCY HISTOGRAM [command …]: returns pairs of a time in microseconds, and the number of calls
// that took at most this time. A container such as CLIENT stands for all its subcommands.
Reply do_latency_histogram(LocalCall& call) {
  const kv::Args wanted = call.args.subspan(2);
  Fields fields;
  for (const auto& [name, command] : call.services.shared.statistics.commands()) {
    const std::string_view container = name.substr(0, name.find('|'));
    const bool is_wanted = wanted.empty() || std::ranges::any_of(wanted, [&](std::string_view w) {
                             return same_word(w, name) || same_word(w, container);
                           });
    if (!is_wanted || command.calls == 0) continue;
    fields.add(name, histogram_of(command));
  }
  return fields.take();
}

Reply do_latency_doctor(LocalCall& call) {
  if (call.settings.latency_threshold_ms == 0) {
    return Reply::verbatim(
        "Latency monitoring is off. CONFIG SET latency-monitor-threshold <milliseconds> turns it "
        "on.\n");
  }
  std::string text;
  for (const auto& [name, event] : call.services.shared.statistics.latency()) {
    text += name + ": " + std::to_string(event.history.size()) + " times over the threshold, " +
            std::to_string(event.milliseconds_max) + " ms at most\n";
  }
  if (text.empty()) return Reply::verbatim("Nothing took longer than the threshold.\n");
  return Reply::verbatim(
      text +
      "'waiting' is long if this node or the leader is busy, 'disk' if this node's disk is slow, "
      "'quorum' if the network or the other nodes' disks are slow, 'apply' for large commands. "
      "'command' is the execution alone, and 'request' the whole time.\n");
}

}  // namespace

// clang-format off
constexpr LocalCommand kSlowlogTable[] = {
    {.spec = {.name = "latency", .arity = -2, .since = "2.8.13",
     .summary = "Spikes and distributions of response times."}, .kind = Kind::kContainer},
    {.spec = {.name = "latency|doctor", .arity = 2, .flags = kAdmin, .since = "2.8.13",
     .summary = "Says in words what has been slow."}, .run = do_latency_doctor},
    help_of("latency|help", group::kServer, "2.8.13"),
    {.spec = {.name = "latency|histogram", .arity = -2, .flags = kAdmin, .since = "7.0.0",
     .syntax = "[command ...]",
     .summary = "Shows for commands how many calls ended within each time."},
     .run = do_latency_histogram},
    {.spec = {.name = "latency|history", .arity = 3, .flags = kAdmin, .since = "2.8.13",
     .syntax = "event", .summary = "Shows the recent spikes of one event."},
     .run = do_latency_history},
    {.spec = {.name = "latency|latest", .arity = 2, .flags = kAdmin, .since = "2.8.13",
     .summary = "Shows the last and the worst spike of each event."}, .run = do_latency_latest},
    {.spec = {.name = "latency|reset", .arity = -2, .flags = kAdmin, .since = "2.8.13",
     .syntax = "[event ...]", .summary = "Forgets the spikes of some events, or of all."},
     .run = do_latency_reset},
    {.spec = {.name = "slowlog", .arity = -2, .since = "2.2.12",
     .summary = "Requests that took long."}, .kind = Kind::kContainer},
    {.spec = {.name = "slowlog|get", .arity = -2, .flags = kAdmin, .since = "2.2.12",
     .syntax = "[count [PHASES | WAITING]]",
     .summary = "Shows the requests that took long to execute, or those that waited long."},
     .run = do_slowlog_get},
    help_of("slowlog|help", group::kServer, "6.2.0"),
    {.spec = {.name = "slowlog|len", .arity = 2, .flags = kAdmin, .since = "2.2.12",
     .summary = "Counts the slow requests that are kept."}, .run = do_slowlog_len},
    {.spec = {.name = "slowlog|reset", .arity = 2, .flags = kAdmin, .since = "2.2.12",
     .summary = "Forgets the slow requests."}, .run = do_slowlog_reset},
};
// clang-format on
constexpr LocalRows kSlowlogRows{group::kServer, kSlowlogTable};

}  // namespace holdfast::frontend
