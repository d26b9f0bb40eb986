#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>

#include "kv/rdb/dump.hpp"
#include "resp/reply_writer.hpp"
#include "tools/import/dumped_key.hpp"
#include "tools/import/import.hpp"
#include "tools/import/source.hpp"

namespace holdfast::tools::importing {
namespace {

using namespace std::chrono_literals;

// The two sides are read at different moments, so a key may expire or be written in between. A key
// counts as different only if the source's version has stayed the same around a second look.
class Comparison {
 public:
  Comparison(Environment& environment, Link source, Cluster& cluster)
      : environment_(environment),
        cluster_(cluster),
        source_(std::move(source)),
        node_(connect(cluster)) {}

  int run(std::optional<std::uint32_t> only_database) {
    if (cluster_.shard()) {
      store_.emplace(environment_, cluster_);
      for (const client::ShardMap::Shard& shard : store_->map().shards) {
        shard_ = shard.id;
        node_ = connect(store_->at(shard_));
        compare_databases(only_database);
      }
    } else {
      compare_databases(only_database);
    }
    compare_functions();
    if (elsewhere_ > 0) {
      environment_.print(
          fmt::format("{} keys belong to other shards of the source; compare each of its masters\n",
                      elsewhere_));
    }
    environment_.print(fmt::format("{} keys compared, {} differences\n", keys_, differences_));
    if (changing_ > 0) {
      environment_.print(
          std::to_string(changing_) +
          " keys change too often to be compared; repeat this after the switch-over\n");
    }
    return differences_ + changing_ == 0 ? 0 : 1;
  }

 private:
  void compare_databases(std::optional<std::uint32_t> only) {
    node_.demand({"DBSIZE"});  // INFO does not wait until the node is up to date
    std::set<std::uint32_t> databases;
    for (Link* link : {&source_, &node_}) {
      for (const std::uint32_t database : databases_of(*link)) databases.insert(database);
    }
    for (const std::uint32_t database : databases) {
      if (database == only.value_or(database) && (database == 0 || shard_ == kHomeShard))
        compare_database(database);
    }
  }

  void compare_database(std::uint32_t database) {
    database_ = database;
    const Words select{"SELECT", std::to_string(database)};
    if (source_.call(select).is_error() || node_.call(select).is_error()) {
      return report(fmt::format("database {} has keys, but exists only on one side", database));
    }
    scan(source_, database, [this](const Words& keys) { compare_keys(keys); });
    scan(node_, database, [this](const Words& keys) { find_extra_keys(keys); });
  }

  void compare_keys(Words keys) {
    std::erase_if(keys, [this](const std::string& key) {
      return store_ && store_->owner_of(key, database_) != shard_;
    });
    from_source_.request(keys);
    from_node_.request(keys);
    Words suspects;
    for (const std::string& key : keys) {
      const DumpedKey original = from_source_.next();
      if (!difference_of(original, from_node_.next(), tolerance_ms(), environment_.unix_ms())
               .empty())
        suspects.push_back(key);
    }
    look_again(std::move(suspects));
    keys_ += keys.size();
    if (line_.is_due()) line_.show(fmt::format("comparing, {} keys so far", keys_));
  }

  void find_extra_keys(const Words& keys) {
    std::string requests;
    for (const std::string& key : keys) {
      resp::write_request(std::array<std::string_view, 2>{"EXISTS", key}, requests);
    }
    source_.send(requests);
    Words suspects;
    for (const std::string& key : keys) {
      const resp::Value reply = source_.receive();
      if (is_error(reply, resp::ErrorCode::kMoved)) {
        ++elsewhere_;
        continue;
      }
      source_.throw_if_error(reply, "EXISTS");
      if (text_in(reply) == "0") suspects.push_back(key);
    }
    look_again(std::move(suspects));
    if (line_.is_due()) line_.show("looking for keys that only the cluster has");
  }

  void look_again(Words keys) {
    constexpr int kLooksMax = 5;
    const auto summary_of = [&](const DumpedKey& key) {
      return std::pair(key.payload ? std::hash<std::string>()(*key.payload) : 0,
                       from_source_.is_exact() ? key.expires_ms : 0);
    };
    for (int look = 0; look < kLooksMax && !keys.empty(); ++look) {
      from_source_.request(keys);
      std::vector<std::pair<std::size_t, std::uint64_t>> before(keys.size());
      for (auto& summary : before) summary = summary_of(from_source_.next());
      await_import();
      Words changed;
      // Each side is asked for one key at a time, so that the source is read after the cluster.
      for (std::size_t i = 0; i < keys.size(); ++i) {
        from_node_.request({keys[i]});
        const DumpedKey copy = from_node_.next();
        from_source_.request({keys[i]});
        const DumpedKey original = from_source_.next();
        const std::string difference =
            difference_of(original, copy, tolerance_ms(), environment_.unix_ms());
        if (difference.empty()) continue;
        if (summary_of(original) != before[i]) {
          changed.push_back(keys[i]);
        } else {
          report(fmt::format("database {}: {} {}", database_, in_quotes(keys[i]), difference));
        }
      }
      keys = std::move(changed);
    }
    changing_ += keys.size();
  }

  // Waits until a cluster that follows the source has all of the source's writes so far.
  void await_import() {
    const Fields replication = Fields::of_info(source_.call({"INFO", "replication"}));
    for (const auto end = environment_.now() + 10s; waits_for_import_; environment_.pause(2ms)) {
      const Fields status = Fields::of_pairs(cluster_.call({"IMPORT", "STATUS"}));
      waits_for_import_ = status.text("phase") == "following" && environment_.now() < end;
      if (status.number("offset") >= replication.number("master_repl_offset")) return;
    }
  }

  void compare_functions() {
    // A server before Redis 7 refuses the command, and has no functions.
    const auto libraries_of = [this](Link& link) {
      constexpr std::size_t kBytesMax = 1 << 30;
      const resp::Value reply = link.call({"FUNCTION", "DUMP"});
      if (reply.is_error() && !lacks_command(reply)) {
        report(link.name() + " does not show its functions: " + in_quotes(*error_in(reply)));
      }
      auto sources =
          kv::load_libraries(text_in(reply), kBytesMax).value_or(std::vector<std::string>());
      std::ranges::sort(sources);
      return sources;
    };
    if (libraries_of(source_) != libraries_of(node_)) report("the libraries of functions differ");
  }

  void report(const std::string& text) {
    constexpr std::uint64_t kListedMax = 100;
    if (++differences_ <= kListedMax) environment_.print(text + "\n");
    if (differences_ == kListedMax) environment_.print("further differences are only counted\n");
  }

  // Before Redis 7, replicas get times to live, which they count from their arrival.
  std::uint64_t tolerance_ms() const { return from_source_.is_exact() ? 0 : 2000; }

  Environment& environment_;
  Cluster& cluster_;
  std::optional<Store> store_;  // if the cluster is a shard
  ShardId shard_ = kHomeShard;  // of `node_`
  Link source_;
  Link node_;
  KeyReader from_source_{source_};
  KeyReader from_node_{node_};
  StatusLine line_{environment_};
  std::uint32_t database_ = 0;
  bool waits_for_import_ = true;
  std::uint64_t keys_ = 0;
  std::uint64_t differences_ = 0;
  std::uint64_t changing_ = 0;
  std::uint64_t elsewhere_ = 0;  // keys of the cluster that belong to other shards of the source
};

}  // namespace

int compare(Environment& environment, const Server& server, Cluster& cluster,
            const Options& options) {
  Link source = Source(environment, server, options.sentinel_master).connect();
  ask_about(source);
  return Comparison(environment, std::move(source), cluster).run(options.source_database);
}

}  // namespace holdfast::tools::importing
