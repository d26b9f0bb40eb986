#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>
#include <ranges>
#include <set>

#include "base/patience.hpp"
#include "resp/reply_writer.hpp"
#include "tools/import/dumped_key.hpp"
#include "tools/import/evidence.hpp"

namespace holdfast::tools::importing {
namespace {

using namespace std::chrono_literals;

// A master of the source, or a shard of the target.
struct ComparedServer {
  ComparedServer(Link connection, std::size_t position, SlotSet own)
      : link(std::move(connection)), index(position), slots(std::move(own)) {}

  Link link;
  KeyReader reader{link};
  std::size_t index;
  SlotSet slots;
  SourceInfo about;  // set only for a master of the source
};

// Compares the source with the target. They are read at different moments, so a key may expire or
// be written in between. A mismatch is therefore read again, and reported only if the source's
// value stayed the same meanwhile.
class Comparison {
 public:
  Comparison(Environment& environment, SourceView& source, TargetShards& shards,
             DatabaseChoice choice)
      : environment_(environment), source_(source), target_(shards), choice_(choice) {
    for (SourceView::Master& master : source.masters) {
      const SlotSet& slots = master.source.slots();
      masters_.emplace_back(std::move(*master.link), masters_.size(),
                            slots.empty() ? SlotSet(SlotSpan()) : slots);
      masters_.back().about = master.about;
    }
    for (std::size_t shard = 0; shard < shards.size(); ++shard)
      shards_.emplace_back(connect(shards[shard]), shard, shards.slots_of(shard));
  }

  int run() {
    compare_databases();
    compare_functions();
    for (const std::string& line :
         compare_indexes(environment_, masters_.front().link, shards_.front().link, choice_))
      report(line);
    source_.require_unmoved_slots();
    line_.clear();
    if (elsewhere_ > 0) {
      environment_.print(fmt::format(
          "{} keys belong to other shards of the source, and were left out\n", elsewhere_));
    }
    if (in_last_digits_ > 0) {
      environment_.print(fmt::format(
          "{} documents differ only in the last digits of doubles, which is not counted below. The "
          "first is {}\n",
          in_last_digits_, first_in_last_digits_));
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
  using Server = ComparedServer;

  void compare_databases() {
    // Let each node catch up before databases_of() reads its INFO, which could otherwise be stale.
    // DBSIZE does that, because it is a linearizable read.
    for (Server& shard : shards_) shard.link.demand({"DBSIZE"});
    std::set<std::uint32_t> databases;
    const auto add_those_of = [&](std::deque<Server>& side) {
      const Doubt doubt = [this](const std::string& text) { report(text); };
      for (Server& server : side) {
        for (const std::uint32_t database :
             databases_of(server.link, server.about.is_partial(), doubt))
          databases.insert(database);
      }
    };
    if (!choice_.source || choice_.must_be_only) add_those_of(masters_);
    if (choice_.source) {
      if (databases.size() > databases.count(0)) choice_.leave_out_others();
      return compare_database(*choice_.source);
    }
    add_those_of(shards_);
    for (const std::uint32_t database : databases) compare_database(database);
  }

  // Compares all keys of one source database. In the target, database 0 is spread over all shards,
  // and every other database is stored at shard 1.
  void compare_database(std::uint32_t database) {
    database_ = database;
    const std::uint32_t target = choice_.target_of(database);
    const auto lacks = [](std::uint32_t number) {
      return [number](Server& server) {
        return server.link.call({"SELECT", std::to_string(number)}).is_error();
      };
    };
    auto shards = shards_ | std::views::take(target == 0 ? shards_.size() : 1);
    if (std::ranges::any_of(masters_, lacks(database)))
      return report(fmt::format("database {} can't be selected at the source", database));
    if (std::ranges::any_of(shards, lacks(target)))
      return report(fmt::format("database {} can't be selected in the cluster", target));
    for (Server& master : masters_) {
      scan(master.link, database, [&](const Words& keys) {
        for (Server& shard : shards)
          compare_keys(master, shard, target == 0 ? keys_of(shard, keys) : keys);
      });
    }
    for (Server& shard : shards) {
      scan(shard.link, target, [&](const Words& keys) {
        for (Server& master : masters_) find_extra_keys(master, shard, keys_of(master, keys));
      });
    }
  }

  static Words keys_of(const Server& server, Words keys) {
    std::erase_if(keys,
                  [&](const std::string& key) { return !server.slots.contains(key_slot(key)); });
    return keys;
  }

  void compare_keys(Server& master, Server& shard, const Words& keys) {
    master.reader.request(keys);
    shard.reader.request(keys);
    Words suspects;
    for (const std::string& key : keys) {
      const DumpedKey original = master.reader.next();
      if (!differ(master, key, original, shard.reader.next()).empty()) suspects.push_back(key);
    }
    look_again(master, shard, std::move(suspects));
    keys_ += keys.size();
    if (line_.is_due()) line_.show(fmt::format("comparing, {} keys so far", keys_));
  }

  void find_extra_keys(Server& master, Server& shard, const Words& keys) {
    std::string requests;
    for (const std::string& key : keys) {
      resp::write_request(std::array<std::string_view, 2>{"EXISTS", key}, requests);
    }
    master.link.send(requests);
    Words suspects;
    for (const std::string& key : keys) {
      const resp::Value reply = master.link.receive();
      if (masters_.size() == 1 && is_error(reply, resp::ErrorCode::kMoved)) {
        ++elsewhere_;
        continue;
      }
      master.link.throw_if_error(reply, "EXISTS");
      if (text_in(reply) == "0") suspects.push_back(key);
    }
    look_again(master, shard, std::move(suspects));
    if (line_.is_due()) line_.show("looking for keys that only the cluster has");
  }

  DumpedKey read(Server& server, const std::string& key) {
    return server.reader.read(key, environment_.unix_ms());
  }

  // Rereads keys that differed in compare_keys() or find_extra_keys(), and reports those that still
  // do. Keys that are too large for DUMP also end up here, and are read in pages.
  void look_again(Server& master, Server& shard, Words keys) {
    constexpr int kLooksMax = 5;
    const auto summary_of = [&](const DumpedKey& key) {
      const std::size_t hash = key.payload ? std::hash<std::string>()(*key.payload) : 0;
      return std::pair(key.digest ? key.digest->hash() : hash,
                       master.reader.is_exact() ? key.expires_ms : 0);
    };
    for (int look = 0; look < kLooksMax && !keys.empty(); ++look) {
      std::vector<std::pair<std::size_t, std::uint64_t>> before(keys.size());
      std::ranges::transform(keys, before.begin(),
                             [&](const std::string& key) { return summary_of(read(master, key)); });
      await_import(master, shard);
      Words changed;
      // Read each key from the target first, and then from the source. If the source's value still
      // equals `before`, no concurrent write can explain a difference.
      for (std::size_t i = 0; i < keys.size(); ++i) {
        const DumpedKey copy = read(shard, keys[i]);
        const DumpedKey original = read(master, keys[i]);
        const std::string difference = differ(master, keys[i], original, copy);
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

  // If an import with --follow is running, waits until `shard` has all of `master`'s writes so far.
  void await_import(Server& master, const Server& shard) {
    const Fields replication = Fields::of_info(master.link.call({"INFO", "replication"}));
    for (const auto end = environment_.now() + stretched(10s); waits_for_import_;
         environment_.pause(2ms)) {
      const ImportRecord record(Fields::of_pairs(target_[shard.index].call({"IMPORT", "STATUS"})));
      waits_for_import_ = record.phase == "following" && environment_.now() < end &&
                          record.masters.size() == masters_.size();
      if (!waits_for_import_ ||
          record.masters[master.index].position.offset >= replication.number("master_repl_offset"))
        return;
    }
  }

  void compare_functions() {
    const auto libraries_of = [this](Server& server) {
      const resp::Value reply = server.link.call({"FUNCTION", "DUMP"});
      if (reply.is_error() && (!lacks_command(reply) || server.about.counts_functions())) {
        report(server.link.name() + " does not show its functions: " + in_quotes(*error_in(reply)));
      }
      return libraries_in(reply);
    };
    const Words copied = libraries_of(shards_.front());
    for (Server& master : masters_) {
      const Words own = libraries_of(master);
      if (choice_.target ? std::ranges::includes(copied, own) : own == copied) continue;
      report("the libraries of functions differ" +
             (masters_.size() == 1 ? "" : " from those of " + master.link.name()));
    }
  }

  void report(const std::string& text) {
    constexpr std::uint64_t kListedMax = 100;
    line_.clear();
    if (++differences_ <= kListedMax) environment_.print(text + "\n");
    if (differences_ == kListedMax) environment_.print("further differences are only counted\n");
  }

  // Describes how `copy` differs from `original`, or returns "". If the source is older than Redis
  // 7, the expiries may differ by 2 s. Such a source replicates relative TTLs, which only start
  // when the command arrives.
  std::string differ(const Server& master, const std::string& key, const DumpedKey& original,
                     const DumpedKey& copy) {
    const auto [text, last_digit_at] =
        difference_of(original, copy, master.reader.is_exact() ? 0 : 2000, environment_.unix_ms());
    if (!last_digit_at.empty() && in_last_digits_++ == 0)
      first_in_last_digits_ = in_quotes(key) + " at " + in_quotes(last_digit_at);
    return text;
  }

  Environment& environment_;
  SourceView& source_;
  TargetShards& target_;
  DatabaseChoice choice_;
  std::deque<Server> masters_;
  std::deque<Server> shards_;
  StatusLine line_{environment_};
  std::uint32_t database_ = 0;
  bool waits_for_import_ = true;
  std::uint64_t keys_ = 0;
  std::uint64_t differences_ = 0;
  std::uint64_t changing_ = 0;
  std::uint64_t in_last_digits_ = 0;
  std::string first_in_last_digits_;
  // Counts the keys that were skipped because they belong to another shard of the source (MOVED).
  std::uint64_t elsewhere_ = 0;
};

}  // namespace

int compare(Environment& environment, const Server& server, Cluster& cluster,
            const Options& options) {
  SourceView source = look_at_source(environment, server, options);
  connect(cluster);  // fail at once if the target is down, without the usual retries
  TargetShards shards(environment, cluster);
  shards.hold_slots(environment);
  const int exit_code = Comparison(environment, source, shards, options.databases).run();
  shards.require_unmoved_slots();
  return exit_code;
}

}  // namespace holdfast::tools::importing
