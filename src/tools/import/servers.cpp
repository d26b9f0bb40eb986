#include "tools/import/servers.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/integer.hpp"
#include "kv/core/rules.hpp"
#include "kv/rdb/dump.hpp"
#include "replica/writes/data_limit.hpp"
#include "tools/import/snapshot_reader.hpp"

namespace holdfast::tools::importing {

namespace {

// Tests whether the node rejects a command with `code`. The command is not executed: it is only
// queued after MULTI, which is enough for the node to validate it.
bool refuses_with(resp::ErrorCode code, Link& node, const Words& words) {
  if (node.call({"MULTI"}).is_error()) return false;
  const resp::Value reply = node.call(words);
  node.call({"DISCARD"});
  return is_error(reply, code);
}

// If `error` comes from a limit, returns the server option that sets the limit, and otherwise "".
std::string_view option_behind(std::string_view error) {
  using enum resp::ErrorCode;
  const resp::ErrorCode code = resp::classify_error(error).code;
  const std::string_view what = code == kTooLong ? resp::error_detail(error, 0) : "";
  if (what == "key") return "--max-key-bytes";
  if (what == "value" || what == "command" || code == kStringTooLong || code == kNotABitOffset) {
    return "--max-value-bytes";
  }
  return code == kNoSuchDatabase ? "--databases" : "";
}

// Finds the non-empty databases with SELECT and DBSIZE, for a server whose INFO does not list them.
std::vector<std::uint32_t> probe_databases(Link& link, const Doubt& doubt) {
  constexpr std::uint32_t kProbedMax = 1024;
  std::vector<std::uint32_t> numbers;
  for (std::uint32_t database = 0; database < kProbedMax; ++database) {
    const resp::Value reply = link.call({"SELECT", std::to_string(database)});
    if (database == 0) link.throw_if_error(reply, "SELECT");
    if (doubt && is_error(reply, resp::ErrorCode::kNoPermission)) {
      doubt(fmt::format("{} refuses INFO and SELECT {}, so it may have keys in further databases",
                        link.name(), database));
    }
    if (reply.is_error()) break;
    if (text_in(link.demand({"DBSIZE"})) != "0") numbers.push_back(database);
  }
  return numbers;
}

constexpr std::string_view kEvictionRemedy =
    ". Holdfast needs more memory than Redis for the same data: raise --maxmemory or the cache's "
    "budget, and import again";

// How long the nodes need to measure their memory, and to tell the leader their limits.
constexpr std::chrono::milliseconds kMeasuringTime(1200);

Fields cache_facts(Cluster& cluster, Attempts attempts = {}) {
  return Fields::of_info(cluster.call({"INFO", "caches", "memory"}, attempts));
}

// With data tiering, the store evicts when its disks are nearly full, or when its memory stays full
// although all possible values are cold. INFO does not say how much more could be cooled, so this
// function checks only the disks.
bool is_tiered_store_full(const Fields& facts) {
  const std::uint64_t limit = facts.number("tiered_data_bytes_max");
  return limit > 0 && facts.number("tiered_data_bytes") > limit - limit / 8;
}

// Whether a cache is full enough to evict keys, by the same thresholds as in replica::Evictor and
// replica::DataLimit. `line` is from INFO CACHES, and ends with
// ",budget=…,policy=…,keys=…,bytes=…".
bool is_about_to_evict(const std::string& line, bool is_whole_store, const Fields& facts) {
  const auto number = [&](const std::string& name) {
    return parse_unsigned<std::uint64_t>(part_of_info(line, name)).value_or(0);
  };
  const std::uint64_t budget = number("budget");
  if (number("keys") == 0) return false;
  if (budget != 0 && !is_whole_store) return number("bytes") > budget - budget / 10;
  if (facts.maybe_number("data_tiering") == 1U) return is_tiered_store_full(facts);
  // During --follow, a whole-store cache reports no budget, so derive the limit from maxmemory.
  const std::uint64_t limit =
      budget != 0 ? budget : replica::DataLimit::share_of(facts.number("maxmemory"));
  return limit > 0 && std::max(number("bytes"), facts.number("used_memory_data_estimate")) > limit;
}

// Returns the INFO CACHES line of a cache that is about to evict, or an empty string.
std::string find_full_cache(const Fields& facts) {
  for (std::size_t number = 0;; ++number) {
    std::string line = facts.text("cache" + std::to_string(number));
    const bool is_last = facts.text("cache" + std::to_string(number + 1)).empty();
    const bool is_whole_store =
        is_last && line.starts_with("db=*") && facts.text("maxmemory_policy") != "noeviction";
    if (line.empty() || is_about_to_evict(line, is_whole_store, facts)) return line;
  }
}

void refuse_full_cache(const Fields& facts) {
  const std::string line = find_full_cache(facts);
  if (line.empty()) return;
  throw Failure("the cluster is going to evict keys, because the cache " + in_quotes(line) +
                " is full" + std::string(kEvictionRemedy));
}

}  // namespace

Product::Product(const resp::Value& info) {
  constexpr std::string_view kModule = "module:";
  const Fields fields = Fields::of_info(info);
  origin = fields.fields.contains("valkey_version") ? Origin::kValkey
                                                    : origin_of_redis(fields.text("redis_version"));
  const std::string text = text_in(info);
  for (const auto part : std::views::split(text, std::string_view("\r\n"))) {
    if (!std::string_view(part).starts_with(kModule)) continue;
    const std::string line(std::string_view(part).substr(kModule.size()));
    modules[part_of_info(line, "name")] =
        parse_unsigned<std::uint64_t>(part_of_info(line, "ver")).value_or(0);
  }
}

bool lacks_command(const resp::Value& reply) {
  return is_error(reply, resp::ErrorCode::kUnknownCommand) ||
         is_error(reply, resp::ErrorCode::kUnknownSubcommand);
}

std::string part_of_info(const std::string& line, const std::string& name) {
  const std::size_t at = ("," + line).rfind("," + name + "=");
  if (at == std::string::npos) return {};
  const std::string rest = line.substr(at + name.size() + 1);
  return rest.substr(0, rest.find(','));
}

std::optional<std::string> setting_of(Link& link, const std::string& name) {
  const resp::Value reply = link.call({"CONFIG", "GET", name});
  return items_in(reply).size() == 2 ? std::optional(text_in(items_in(reply)[1])) : std::nullopt;
}

std::vector<std::uint32_t> databases_of(Link& link, bool is_info_partial, const Doubt& doubt) {
  std::vector<std::uint32_t> numbers;
  const resp::Value info = link.call({"INFO", "keyspace"});
  // Holdfast lists a database with "keys=0" if another shard may have keys in it. So such a line
  // does not prove that the database is empty.
  is_info_partial |= text_in(info).contains(":keys=0,");
  if (is_info_partial || !text_in(info).contains("# Keyspace")) return probe_databases(link, doubt);
  const Fields keyspace = Fields::of_info(info);
  for (const auto& [name, counts] : keyspace.fields) {
    const auto number =
        name.starts_with("db") ? parse_unsigned<std::uint32_t>(name.substr(2)) : std::nullopt;
    if (number) numbers.push_back(*number);
  }
  std::ranges::sort(numbers);
  return numbers;
}

bool has_keys(Link& link, std::optional<std::uint32_t> database) {
  const std::vector<std::uint32_t> used = databases_of(link);
  return database ? std::ranges::count(used, *database) > 0 : !used.empty();
}

Words libraries_in(const resp::Value& reply) {
  constexpr std::size_t kBytesMax = 1 << 30;
  Words sources = kv::load_libraries(text_in(reply), kBytesMax).value_or(Words());
  std::ranges::sort(sources);
  return sources;
}

void scan(Link& link, std::uint32_t database, const std::function<void(const Words& keys)>& take) {
  link.demand({"SELECT", std::to_string(database)});
  std::string cursor = "0";
  do {
    const resp::Value reply = link.demand({"SCAN", cursor, "COUNT", "500"});
    if (items_in(reply).size() != 2)
      throw Failure(link.name() + " has sent a malformed reply to SCAN");
    cursor = text_in(items_in(reply)[0]);
    const Words keys = texts_in(items_in(reply)[1]);
    if (!keys.empty()) take(keys);
  } while (cursor != "0");
}

Link connect(Cluster& cluster) {
  cluster.take_node();
  cluster.run({.patience = {}}, [](Cluster::Node&) {});
  return std::move(cluster.take_node().value().link);
}

Target examine_target(Cluster& cluster) {
  const std::uint64_t rules = cluster.await_served_rules();
  return cluster.run({}, [&](Cluster::Node& node) {
    const auto number_of = [&](const std::string& name) {
      return parse_unsigned<std::uint32_t>(setting_of(node.link, name).value_or(""));
    };
    // Test with a dummy key whether the user may run IMPORT. An ACL that denies only the dummy key
    // does not distort the result, because it gives kNoKeyPermission instead of kNoPermission.
    const auto may_run = [&](const std::string& subcommand) {
      return !refuses_with(resp::ErrorCode::kNoPermission, node.link,
                           {"IMPORT", subcommand, "0", "key", "0", ""});
    };
    Target target;
    if (const auto bytes = number_of("proto-max-bulk-len")) target.value_bytes_max = *bytes;
    target.databases = number_of("databases").value_or(target.databases);
    target.takes_import_commands = may_run("RESTORE");
    target.takes_insert = target.takes_import_commands &&
                          kv::has(rules, kv::feature::kImportInsert) && may_run("INSERT");
    return target;
  });
}

void check_limits(Link& node, const Target& target, const LargestParts& largest) {
  if (largest.highest_database >= target.databases) {
    throw Failure("the input uses database " + std::to_string(largest.highest_database) +
                  ", and the cluster has " + std::to_string(target.databases) +
                  ". The servers' option --databases sets how many there are");
  }
  // Check the longest value only if the node reveals its limit. If it denies CONFIG GET,
  // `value_bytes_max` is just the default, and the real limit may be higher.
  if (largest.longest_value > target.value_bytes_max && setting_of(node, "proto-max-bulk-len")) {
    throw Failure(largest.place_of_longest_value + " has a value of " +
                  std::to_string(largest.longest_value) + " bytes, and the cluster takes " +
                  std::to_string(target.value_bytes_max) +
                  ". The servers' option --max-value-bytes sets the limit");
  }
  if (refuses_with(resp::ErrorCode::kTooLong, node, {"EXISTS", largest.longest_key})) {
    throw Failure("the key " + in_quotes(largest.longest_key) + " has " +
                  std::to_string(largest.longest_key.size()) +
                  " bytes, which is too long. The servers' option --max-key-bytes sets the limit");
  }
}

std::string with_remedy(const std::string& error) {
  const std::string_view option = option_behind(resp::quoted_error(error).text);
  return option.empty() ? error
                        : fmt::format("{} (the servers' option {} sets the limit)", error, option);
}

EvictionCheck::EvictionCheck(Environment& environment, Cluster& cluster)
    : environment_(environment), cluster_(cluster) {
  const Fields facts = cache_facts(cluster);
  if (facts.fields.empty()) environment.notice("without +info, the import can't notice evictions");
  if (facts.fields.contains("cache0")) before_ = count_evicted();
}

std::map<std::string, std::uint64_t> EvictionCheck::count_evicted() {
  std::map<std::string, std::uint64_t> counts;
  for (const Address& address : cluster_.group().addresses()) {
    try {
      const resp::Value stats = cluster_.open(address, false).link.demand({"INFO", "stats"});
      counts[address.to_string()] = Fields::of_info(stats).number("evicted_keys");
    } catch (const LinkLost&) {  // NOLINT(bugprone-empty-catch): the others evict the same keys
    }
  }
  return counts;
}

void EvictionCheck::check() {
  if (!cache_facts(cluster_).fields.contains("cache0")) return;
  environment_.pause(kMeasuringTime);
  const Fields facts = cache_facts(cluster_);
  const auto counts = count_evicted();
  if (counts.empty()) throw Failure("no node tells whether it has evicted keys");
  std::uint64_t evicted = 0;
  for (const auto& [address, count] : counts) {
    const std::uint64_t before = before_[address];
    evicted = std::max(evicted, count < before ? count : count - before);
  }
  if (evicted > 0) {
    throw Failure("the cluster has evicted " + std::to_string(evicted) +
                  " keys meanwhile, so data is missing" + std::string(kEvictionRemedy));
  }
  refuse_full_cache(facts);
}

// A cache that looks full is checked again after a pause, because the buffers of recent writes may
// have inflated the measured memory.
void require_room_in_caches(Environment& environment, Cluster& cluster, Attempts attempts) {
  if (find_full_cache(cache_facts(cluster, attempts)).empty()) return;
  environment.pause(kMeasuringTime);
  refuse_full_cache(cache_facts(cluster, attempts));
}

}  // namespace holdfast::tools::importing
