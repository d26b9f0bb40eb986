// Loads one server with given commands, or with GETs and SETs of random keys in the Redis protocol
// or in etcd's. Prints the result as one JSON object with times in milliseconds. scripts/bench and
// bench/train run this program.
#include <fmt/format.h>
#include <sys/resource.h>
#include <CLI/CLI.hpp>
#include <iostream>

#include "load/load.hpp"

namespace {

using namespace holdfast;
using bench::Options;
using bench::Outcome;

void add_options(CLI::App& app, Options& options) {
  app.add_option_function<std::string>(
         "ADDRESS",
         [&options](const std::string& text) {
           const auto address = Address::parse(text);
           if (!address) throw CLI::ConversionError("'" + text + "' is not HOST:PORT");
           options.address = *address;
         },
         "The server's IP address and port")
      ->required();
  app.add_flag("--etcd", options.is_etcd, "Speak etcd's protocol instead of the Redis protocol");
  app.add_flag("--waitaof", options.waits_for_replica,
               "Send WAITAOF 1 1 0 after each write, or after each pipeline with writes. They "
               "count as answered when the server and one replica have synced them")
      ->excludes("--etcd");
  app.add_option("--clients", options.clients, "Number of connections")->check(CLI::PositiveNumber);
  app.add_option("--pipeline", options.pipeline,
                 "Requests that a client may send before it waits for a reply")
      ->check(CLI::PositiveNumber);
  app.add_option(
         "--rate", options.rate,
         "Send this many operations per second, however slow the replies are (open loop). "
         "Latency is measured from when an operation was due. Without this option, a client "
         "sends the next request when a reply arrives (closed loop)")
      ->check(CLI::NonNegativeNumber);
  app.add_option("--seconds", options.seconds, "Duration of the load")->check(CLI::PositiveNumber);
  app.add_option("--keys", options.keys, "Number of keys")->check(CLI::PositiveNumber);
  app.add_flag("--zipf", options.is_zipf, "Choose keys by YCSB's scrambled Zipf distribution");
  app.add_option("--value-bytes", options.value_bytes, "Size of each value")
      ->check(CLI::NonNegativeNumber);
  app.add_option("--reads", options.read_percent, "Percentage of reads")->check(CLI::Range(0, 100));
  app.add_flag("--fill", options.fill, "Only write every key once");
  app.add_option("--count", options.count, "End after this many operations instead of --seconds")
      ->excludes("--fill", "--rate");
  app.add_option("COMMANDS", options.commands,
                 "After --, the words of one operation, with ; between its commands. <key> is a "
                 "number below --keys that all of them share, <now> the time in microseconds, "
                 "<number:A-B> a random number, <text:N> or <text:A-B> random text of that "
                 "length, and <ids> the ids in the connection's last reply to XREADGROUP. With "
                 "READ | WRITE, --reads chooses one of two operations")
      ->excludes("--etcd", "--waitaof", "--value-bytes");
  app.add_flag("--listen", options.only_listens,
               "Send the commands once on each connection, and discard all that arrives")
      ->needs("COMMANDS");
  app.add_option("--seed", options.seed, "Random seed for keys, values and the order of commands");
}

void allow_many_connections() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &limit);
}

double cpu_seconds() {
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

void print(const Outcome& outcome) {
  const auto ms = [](bench::Histogram::Time time) {
    return std::chrono::duration<double, std::milli>(time).count();
  };
  std::cout
      << fmt::format(
             R"({{"seconds": {:.3f}, "rate": {:.1f}, "offered": {}, "answered": {}, "unsent": {}, )"
             R"("unanswered": {}, "errors": {}, "misses": {}, "p50": {:.3f}, "p99": {:.3f}, )"
             R"("p999": {:.3f}, "most": {:.3f}, "load_cpu": {:.3f}}})",
             outcome.seconds, static_cast<double>(outcome.answered) / outcome.seconds,
             outcome.offered, outcome.answered, outcome.unsent, outcome.unanswered, outcome.errors,
             outcome.misses, ms(outcome.times.percentile(0.5)), ms(outcome.times.percentile(0.99)),
             ms(outcome.times.percentile(0.999)), ms(outcome.times.most()), cpu_seconds())
      << std::endl;
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App app(
      "Loads a server with GETs and SETs or other commands, and prints the result as JSON.",
      "bench_load");
  Options options;
  add_options(app, options);
  app.get_formatter()->column_width(26);
  CLI11_PARSE(app, argc, argv);
  try {
    allow_many_connections();
    const Outcome outcome = bench::Load(options).run();
    print(outcome);
    if (outcome.errors > 0)
      std::cerr << "bench_load: the server replied with an error: " << outcome.first_error << "\n";
    return 0;
  } catch (const std::exception& failure) {
    std::cerr << "bench_load: " << failure.what() << "\n";
    return 1;
  }
}
